// Package sitetest runs whole peers in virtual time, with dialling, certificates and clients, through
// outages and restarts. It has only tests, which need the build tag slow.
package sitetest
