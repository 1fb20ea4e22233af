// Package sitetest runs whole peers in virtual time, with dialling, certificates and clients, through
// outages and restarts. It has only tests. They are apart from simnet's because go test gives each
// package ten minutes, and starts packages in the order of their paths: a slow one should not come last.
package sitetest
