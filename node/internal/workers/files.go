package workers

// holdJobDir is launch.Spec.JobDir.
func (w *worker) holdJobDir(elsewhere string) (dir string, release func(), err error) {
	folder, err := w.pool.Files.Hold(w.job, elsewhere)
	if err != nil {
		return "", nil, err
	}
	return folder.Dir, folder.Release, nil
}

// prepareScript is launch.Spec.Prepare for a submitted program. It may be called again, for the commands that install
// the program's packages.
func (w *worker) prepareScript(dir string, user int) {
	if w.folder != nil {
		return
	}
	w.folder = w.pool.Files.HoldAgain(dir)
	if w.folder != nil { // otherwise the job has ended
		w.folder.BeginScript(user, func(line string) { w.output(true, []byte("raygo: "+line)) })
	}
}
