//go:build slow

package guardproof

import (
	"testing"

	"github.com/jackc/pgx/v5"
)

// TestHistories checks random concurrent histories for linearizability. In
// each isolation level the answers are those of one sequential guard.
func TestHistories(t *testing.T) {
	t.Parallel()
	for _, level := range []pgx.TxIsoLevel{pgx.ReadCommitted, pgx.RepeatableRead, pgx.Serializable} {
		t.Run(string(level), func(t *testing.T) {
			t.Parallel()
			runHistories(t, newTarget(t), level, 150)
		})
	}
}
