package machine

// withinAllocation limits CPUs and memory to what Slurm gave this job on this node. Slurm enforces
// that only where its administrator has set up control groups. A shell of salloc's on the login
// node has no SLURM_CPUS_ON_NODE, and is not limited.
func (m *Machine) withinAllocation(o *Options) {
	value := func(name string) int64 {
		text, _ := o.Env(name)
		return number(text)
	}
	cpus := value("SLURM_CPUS_ON_NODE")
	if cpus <= 0 {
		return
	}
	if o.CPUs <= 0 {
		m.CPUs = min(m.CPUs, float64(cpus))
	}
	mebibytes := value("SLURM_MEM_PER_NODE")
	if mebibytes <= 0 {
		mebibytes = value("SLURM_MEM_PER_CPU") * cpus
	}
	if mebibytes > 0 { // --mem=0 is all of the node's
		m.Memory = min(m.Memory, mebibytes<<20)
	}
}
