// Package democmd implements 'raygo demo', which finds or starts peers, and shows what each of them did. Package
// demo has the job.
package democmd
