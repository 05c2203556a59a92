// Package simulation searches for histories in which payonce moves money wrongly.
// It runs the real handlers, adapters, SQL functions, reconciler and outbox against
// pspsim on a simulated clock, and compares the result with the providers' ledger.
//
// It needs the build tag "simulation". See docs/simulation.md.
package simulation
