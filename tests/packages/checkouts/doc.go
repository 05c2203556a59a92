// Package checkouts runs code that the manual prints against the simulated providers, and counts the money at the
// simulator's ledger. It covers the safe checkouts with their Stripe clients, docs/own-table.md and recipes of
// docs/jobs.md. The fault matrix tests the checkouts of all four languages against crashes.
package checkouts
