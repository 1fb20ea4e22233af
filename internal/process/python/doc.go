// Package python owns what a peer does to run Python: it finds interpreters, unpacks a job's
// bundle, installs packages, and has the launcher start the workers. environment.go decides what
// each of them gets.
//
// It executes nothing itself. Installing a package can run the package's code, so an installer
// runs where the job's workers do, with their rights (see Sandbox). The peer then copies the result
// into a cache that workers can only read.
//
// The bundle's layout and what a driver says of itself are in internal/ipc, at Python.
//
// # How packages are installed
//
//   - A peer uses the tool that the field names. If it lacks pip it uses uv, with pip's indexes, and
//     if it lacks uv it uses pip. The installer runs with the rights of a task.
//   - The tool reads its configuration files on the peer and the driver's PIP_* or UV_* variables. For
//     jobs of the peer's own user it reads the peer's variables too. Files that -r and -c name travel
//     along, and a uv.lock keeps its indexes.
//   - Packages that the peer's Python has already are used, unless a requirement needs another
//     version.
//   - With installed packages, python and sys.executable are those of a virtual environment that has
//     them.
//   - The result is kept in the peer's data directory, under a hash of the requirements and of what is
//     installed. Jobs of different members share none, and requirements that name a local file are
//     installed for each job.
//   - Of the unused sets, the last eight stay, up to 10 GiB in all. The most recent one stays whatever
//     its size. The metric raygo_python_packages_bytes has the total.
//
// # Tasks with a user of their own
//
// Tasks that run under a user of their own get a read-only view of the Python, even of one in /root,
// and see nothing else there. A container without the right to mount cannot make that view. There such
// jobs need a Python in a directory that all users can read.
package python
