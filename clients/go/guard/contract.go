package guard

import (
	_ "embed" // the install script and the contract
	"encoding/json"
	"fmt"
	"regexp"
	"strings"

	"github.com/payonce/payonce/clients/go/internal/testmode"
)

//go:embed guard.sql
var script string

//go:embed contract.json
var contractJSON []byte

// sharedContract holds the statements and error texts that all payonce packages share.
type sharedContract struct {
	SchemaPattern   *regexp.Regexp     `json:"schema_pattern"`
	RolePattern     *regexp.Regexp     `json:"role_pattern"`
	RoleMarker      string             `json:"role_marker"`
	Transient       *regexp.Regexp     `json:"transient_sqlstates"`
	KeyParameters   string             `json:"key_parameters_pattern"`
	RunTarget       string             `json:"run_target"`
	StandbyWarnings []string           `json:"standby_warnings"`
	StoredHeaders   []string           `json:"stored_headers"`
	ProblemBase     string             `json:"problem_base"`
	Problems        map[string]problem `json:"problems"`
	ProblemPage     string             `json:"problem_page"`
	PageTexts       map[string]string  `json:"page_texts"`
	GuardVersion    int                `json:"guard_version"`
	Messages        map[string]string  `json:"messages"`
	Statements      map[string]string  `json:"statements"`
}

var contract = func() (parsed sharedContract) {
	if err := json.Unmarshal(contractJSON, &parsed); err != nil {
		panic(err) // The contract is embedded, so this is a build mistake.
	}
	return parsed
}()

func init() {
	testmode.ResetStatement = func(schema string) (string, error) { return renameSchema(contract.Statements["reset"], schema) }
}

var validSchema = regexp.MustCompile(`^[a-z_][a-z0-9_]{0,62}$`)

// SQL returns one statement that installs or upgrades the guard in a schema, usually
// "guard". It is safe to run again.
func SQL(schema string) (string, error) { return renameSchema(script, schema) }

// SQLForRole is like SQL, but grants the guard's functions to an existing role instead of payonce_app.
func SQLForRole(schema, role string) (string, error) {
	if !contract.RolePattern.MatchString(role) {
		return "", fmt.Errorf(`invalid role %q: use 1 to 63 printable characters other than quotes, \, %% and $`, role)
	}
	text, err := SQL(schema)
	return strings.Replace(text, contract.RoleMarker, "'"+role+"'", 1), err
}

func renameSchema(text, schema string) (string, error) {
	if !validSchema.MatchString(schema) || strings.HasPrefix(schema, "pg_") {
		return "", fmt.Errorf("invalid schema %q: use lowercase letters, digits and underscores", schema)
	}
	return contract.SchemaPattern.ReplaceAllStringFunc(text, func(found string) string {
		return strings.Replace(found, "guard", schema, 1)
	}), nil
}
