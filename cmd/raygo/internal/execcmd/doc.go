// Package execcmd defines the command raygo exec. It parses the flags and the lists of inputs, and
// prints the results. Package shell runs the commands.
//
// # Lists
//
// Blank lines are skipped. CRLF, a byte order mark and UTF-16 with such a mark give the same inputs as
// a clean list. All other bytes are kept, including spaces at the end of a line.
//
// # Which shell
//
// A command of one word is a line for your shell. Several words are a program, or a function from
// export -f, and its arguments. command, type and hash also work as the first of several words.
//
// Your shell is $PARALLEL_SHELL, else the one that started raygo, else $SHELL. bash stands in for fish
// and csh, and for a plain sh that would misread the line, as with &>. A peer without that shell runs
// plain lines with sh, and fails the others.
//
// # Forms of -j
//
// -j +2, -j -1 and -j 200% go by the CPUs. -j 0 runs very many at once: 64, and 16 more for each CPU.
// With --num-cpus each command reserves that much whatever -j is, and raygo says so if fewer fit.
//
// # Which files travel
//
// A command's copy of your directory has the same paths, and only:
//
//   - an input that names a file, or a directory by a relative path (--as text and --as file override
//     this guess);
//   - files that the command names by relative paths or patterns, such as ./step.sh, {.}.json or *.h;
//   - directories that it names, such as out/. Above 200 files or 16 MiB the command fails, unless
//     --basefile names them. . and .. bring no content;
//   - each --basefile PATH.
//
// Other absolute paths are the peer's own: nothing is sent there or fetched from there. The copy of an
// input such as /data/a lies under a temporary directory. raygo takes that prefix off again in output
// and files that are text.
//
// A file appears whole or not at all. Only a >> in the command itself appends: what a script appends
// to a file that it was not sent comes back as a new version of that file.
//
// # Large output
//
// Output is whole at any size, also after a --timeout, unless you set --max-output. Output and files
// wait for their turn on disk, in TMPDIR. A slow command holds up others only when 10,000 wait behind
// it.
//
// --format json prints one row for each command at the end, and holds all output in memory until then.
// Where stdout, stderr or input is not UTF-8, stdout_base64, stderr_base64 or input_base64 has the
// exact bytes.
//
// # Processes
//
// Each command has a process group of its own, so kill 0 reaches only its own processes. They end with
// the command, or with its worker. A daemon that a command starts ends with that worker too. setsid
// would return at once, so write setsid -w.
//
// # Placeholders
//
// The shell's ${1} is no placeholder. Neither is the count in [0-9]{4}, unless there are that many
// lists.
//
// Inside $((…)) an input must be a number. The name of a file that begins with a dash gets ./ in
// front, unless the command has a --.
//
// {-1} is the value from the last list. {#} and {%} are also $PARALLEL_SEQ and $PARALLEL_JOBSLOT.
package execcmd
