package guardops_test

import (
	"encoding/json"
	"os"
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/bench/internal/guardops"
	"github.com/payonce/payonce/internal/testkit/pgtest"
)

func TestMain(m *testing.M) { pgtest.Main(m) }

// The benchmark runs only nightly, so this test catches a change to the packages' statements earlier.
func TestTransactionsFitTheContract(t *testing.T) {
	t.Parallel()
	encoded, err := os.ReadFile("../../../clients/contract.json")
	require.NoError(t, err)
	var contract guardops.Contract
	require.NoError(t, json.Unmarshal(encoded, &contract))
	pool, err := pgxpool.New(t.Context(), pgtest.New(t).URL)
	require.NoError(t, err)
	defer pool.Close()
	_, err = pool.Exec(t.Context(), "CREATE TABLE orders (order_id text)")
	require.NoError(t, err)

	require.NoError(t, contract.EnterAndStore(t.Context(), pool, guardops.NewRequest(), false))
	require.NoError(t, contract.EnterAndStore(t.Context(), pool, guardops.NewRequest(), true))
	require.NoError(t, contract.OpenAndClose(t.Context(), pool, guardops.NewRequest()))
	var completed int
	require.NoError(t, pool.QueryRow(t.Context(), "SELECT count(completed_at) FROM guard.idempotency_keys").Scan(&completed))
	require.Equal(t, 3, completed)
}
