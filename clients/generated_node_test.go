package clients_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/guard/guardsql"
	"github.com/payonce/payonce/internal/testkit/generated"
)

// Bundlers include JSON modules but not .sql files, so the Node.js package ships the guard's SQL as a JSON array of
// lines.
func TestGeneratedNodeScript(t *testing.T) {
	t.Parallel()
	var script, lines strings.Builder
	require.NoError(t, guardsql.Print(&script, guardsql.Options{NoTransaction: true}))
	require.False(t, strings.Contains(script.String(), "?"), "knex.raw would replace each question mark in the script")
	encoder := json.NewEncoder(&lines)
	encoder.SetEscapeHTML(false)
	encoder.SetIndent("", " ")
	require.NoError(t, encoder.Encode(strings.Split(script.String(), "\n")))
	generated.File(t, "clients/node/lib/guard-sql.json", lines.String())
}
