// Package python prepares a peer to run Python workers. It finds interpreters, unpacks a job's bundle, installs
// packages, and has package launch start the workers. environment.go builds each worker's environment.
//
// This package executes nothing directly. Installing a package can run the package's code, so an installer runs in
// the job's sandbox, with its workers' rights (see Sandbox). The peer then copies the result into a cache that
// workers can only read.
//
// ipc.Python documents the bundle's layout, and the driver's description of its interpreter.
//
// # How packages are installed
//
//   - A peer uses the tool that the job asks for, pip or uv. If it lacks pip it uses uv, with pip's indexes, and if
//     it lacks uv it uses pip. The installer runs with the rights of a task.
//   - The tool reads its configuration files on the peer and the driver's PIP_* or UV_* variables. For jobs of the
//     peer's own user it reads the peer's variables too. Files that -r and -c name are sent with the job, and a
//     uv.lock keeps its indexes.
//   - Packages that are already installed in the peer's Python are used, unless a requirement needs another version.
//   - With installed packages, python and sys.executable are those of a virtual environment that has them.
//   - The result is kept in the peer's data directory, under a hash of the requirements and of what is installed.
//     Jobs of different members share none, and requirements that name a local file are installed for each job.
//   - Of the unused package sets, the last eight are kept, up to 10 GiB in all. The most recent one is kept
//     regardless of its size. The metric raygo_python_packages_bytes has the total.
//
// # Tasks with a user of their own
//
// Tasks that run under a user of their own get a read-only view of the Python installation, even of one in /root,
// and see nothing else there. A container without the right to mount cannot make that view. There such jobs need a
// Python in a directory that all users can read.
package python
