package clients_test

import (
	"encoding/json"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/guard/guardsql"
	"github.com/payonce/payonce/internal/httpserver"
	"github.com/payonce/payonce/internal/testkit/generated"
)

// Each package has its own copies of the shared files, because package managers install one folder and drop symbolic
// links.
func TestGeneratedPackageFiles(t *testing.T) {
	t.Parallel()
	var script strings.Builder
	require.NoError(t, guardsql.Print(&script, guardsql.Options{NoTransaction: true}))
	generated.File(t, "clients/guard.sql", script.String())
	contract, err := os.ReadFile("contract.json")
	require.NoError(t, err)
	var needs struct {
		Version    int    `json:"guard_version"`
		Parameters string `json:"key_parameters_pattern"`
	}
	require.NoError(t, json.Unmarshal(contract, &needs))
	require.Equal(t, guardsql.Version, needs.Version, "guard_version in contract.json")
	require.Equal(t, httpserver.KeyParameters, needs.Parameters, "key_parameters_pattern in contract.json")
	for _, folder := range []string{"clients/python/payonce/", "clients/go/guard/"} {
		generated.File(t, folder+"guard.sql", script.String())
		generated.File(t, folder+"contract.json", string(contract))
	}
	generated.File(t, "clients/node/lib/contract.json", string(contract))
}
