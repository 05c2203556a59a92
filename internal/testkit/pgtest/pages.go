package pgtest

import (
	"encoding/json"
	"testing"

	"github.com/jackc/pgx/v5"
)

// Pages returns how many pages a statement reads, including those read by the
// functions that it calls.
func Pages(t testing.TB, conn *pgx.Conn, statement string) int {
	t.Helper()
	var explained []byte
	if err := conn.QueryRow(t.Context(), "EXPLAIN (ANALYZE, BUFFERS, FORMAT JSON) "+statement).Scan(&explained); err != nil {
		t.Fatalf("explain %s: %v", statement, err)
	}
	var plans []struct {
		Plan struct {
			Hit  int `json:"Shared Hit Blocks"`
			Read int `json:"Shared Read Blocks"`
		}
	}
	if err := json.Unmarshal(explained, &plans); err != nil || len(plans) != 1 {
		t.Fatalf("read the plan of %s: %v", statement, err)
	}
	return plans[0].Plan.Hit + plans[0].Plan.Read
}
