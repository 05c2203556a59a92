package guard_test

import (
	_ "embed"
	"regexp"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/database/postgres"
	"github.com/payonce/payonce/internal/testkit/pgtest"
)

//go:embed testdata/steps.sql
var stepHelpers string

// step is an SQL statement and its expected result. sql omits a leading SELECT. want is a SQLSTATE, "no rows", or the
// rows separated by commas. If want is empty, the statement only has to succeed.
type step struct{ sql, want string }

const fromKeys = " FROM guard.idempotency_keys AS k"

var (
	command  = regexp.MustCompile(`^(ALTER|CALL|DELETE|DROP|RELEASE|REVOKE|ROLLBACK|SAVEPOINT|SET|UPDATE) `)
	sqlstate = regexp.MustCompile(`^(IK\d{3}|42883)$`)

	// To check that some steps write no row, a test puts the step `snapshot` before them and the step `unchanged`
	// after them.
	snapshot  = step{"remember(everything())", ""}
	unchanged = step{"everything() = recall()", "t"}
)

func elapse(interval string) step { return step{"elapse('" + interval + "')", ""} }

// runSteps runs each list of steps at each isolation level, in a transaction that starts with an empty table.
func runSteps(t *testing.T, cases map[string][]step) {
	t.Helper()
	conn := pgtest.New(t).Conn(t)
	run(t, conn, stepHelpers)
	for _, level := range []string{"read committed", "repeatable read", "serializable"} {
		for name, steps := range cases {
			t.Run(level+"/"+name, func(t *testing.T) {
				run(t, conn, "BEGIN ISOLATION LEVEL "+level+"; TRUNCATE guard.idempotency_keys")
				defer run(t, conn, "ROLLBACK")
				for _, s := range steps {
					s.check(t, conn)
				}
			})
		}
	}
}

func (s step) check(t *testing.T, conn *pgx.Conn) {
	t.Helper()
	sql := s.sql
	if !command.MatchString(sql) {
		sql = "SELECT " + sql
	}
	if sqlstate.MatchString(s.want) {
		_, err := conn.Exec(t.Context(), "SAVEPOINT refused; "+sql)
		require.Equal(t, s.want, postgres.SQLState(err), "%s: %v", sql, err)
		run(t, conn, "ROLLBACK TO refused; RELEASE refused")
		return
	}
	results, err := conn.PgConn().Exec(t.Context(), sql).ReadAll()
	require.NoError(t, err, sql)
	if s.want != "" {
		require.Equal(t, s.want, formatRows(results[0].Rows), sql)
	}
}

func formatRows(table [][][]byte) string {
	if len(table) == 0 {
		return "no rows"
	}
	var lines []string
	for _, row := range table {
		var columns []string
		for _, value := range row {
			if value == nil {
				value = []byte("null")
			}
			columns = append(columns, string(value))
		}
		lines = append(lines, strings.Join(columns, " "))
	}
	return strings.Join(lines, ", ")
}
