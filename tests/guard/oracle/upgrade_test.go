//go:build slow

package oracle

import (
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/migrations"
)

const (
	release070 = "687f9d1008b7ee7712fed9dd793ee70b11d85074"
	release080 = "91e15ee46b95e02e03fe505e02fec3f379168c33"
)

// purchase returns the body of the response to a request with this header. If the request runs, that is newBody.
func purchase(t *testing.T, conn *pgx.Conn, header, newBody string) (body string) {
	t.Helper()
	require.NoError(t, conn.QueryRow(t.Context(), `
		SELECT CASE WHEN ticket IS NULL THEN body ELSE (guard.finish(ticket, 201, $2)).body END
		  FROM guard.start_in_transaction('s', $1, 'POST /', '', gen_random_uuid())`, header, newBody).Scan(&body))
	return body
}

// 0.7.0 stored the header 7,7 as it came, and 0.8.0 stored it as 7.
func TestJoinedIDsAcrossAnUpgrade(t *testing.T) {
	t.Parallel()
	today := readScript(t, workingTree)
	for name, install := range map[string]func(*testing.T, *pgx.Conn){
		"script":  func(t *testing.T, conn *pgx.Conn) { runScript(t, conn, today) },
		"migrate": func(t *testing.T, conn *pgx.Conn) { require.NoError(t, migrations.Apply(t.Context(), conn)) },
	} {
		for release, afterEight := range map[string]string{release070: "new", release080: "old"} {
			t.Run(name+" from "+release[:8], func(t *testing.T) {
				conn := pgtest.Empty(t).Conn(t)
				runScript(t, conn, readScript(t, release))
				purchase(t, conn, "7,7", "old")
				purchase(t, conn, "8", "old")
				install(t, conn)
				purchase(t, conn, "9", "first")
				runScript(t, conn, today) // A second install must not make 9 count as a key of 0.8.0.
				require.Equal(t, "old", purchase(t, conn, "7,7", "charged twice"))
				require.Equal(t, afterEight, purchase(t, conn, "8,8", "new"))
				require.Equal(t, "second", purchase(t, conn, "9,9", "second"))
			})
		}
	}
}
