// Package worlds tests the scheduler on the simulator in package world: random clusters with faults, drawn from
// seeds, and a scripted cluster for each behaviour. README.md has the measurements.
package worlds
