// Package democmd is raygo demo: it finds or starts peers, and shows what each of them did. Package
// demo has the job.
package democmd
