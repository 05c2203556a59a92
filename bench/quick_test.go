//go:build slow && nightly

package main

import (
	"io"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/timeouts"
)

// quickly runs one experiment as `bench quick` does, after applying a file from testdata that modifies the guard.
func quickly(t *testing.T, experiment, change string) error {
	t.Helper()
	o := runOptions{only: []string{experiment}, scale: quickScale / 2, keys: 1e4, capacity: 20, quick: true, dataDir: "/var/tmp"}
	if change != "" {
		o.then = "testdata/" + change
	}
	return o.check(t.Context(), io.Discard)
}

// This test covers only broken guards; `make bench-quick` in CI shows that a correct one passes. The subtests run one
// after another, because they share the cores and the disk.
func TestTheQuickRunRejectsABrokenGuard(t *testing.T) {
	// Under Valgrind and beside other tests, a connection's first charge outlasts the payment API's timeouts.
	defer timeouts.SetFactor(timeouts.SetFactor(20))
	t.Run("wrong bytes", func(t *testing.T) {
		require.ErrorContains(t, quickly(t, "latency", "wrong_replay.sql"), "other bytes")
	})
	t.Run("charged twice", func(t *testing.T) {
		require.ErrorContains(t, quickly(t, "latency", "double_charge.sql"), "charges")
	})
	t.Run("stock not taken", func(t *testing.T) {
		require.ErrorContains(t, quickly(t, "peak", "endless_stock.sql"), " 0 units sold")
	})
	t.Run("keys not purged", func(t *testing.T) {
		require.ErrorContains(t, quickly(t, "fulltable", "idle_purge.sql"), "purge deleted 0 keys")
	})
	t.Run("key not stored", func(t *testing.T) {
		require.ErrorContains(t, quickly(t, "latency", "lost_key.sql"), "Idempotency-Replayed")
	})
	t.Run("more instructions", func(t *testing.T) {
		require.ErrorContains(t, quickly(t, "instructions", "more_indexes.sql"), "has grown by more than a tenth")
	})
	t.Run("no such experiment", func(t *testing.T) {
		require.ErrorContains(t, quickly(t, "flor", ""), "no experiment flor")
	})
}
