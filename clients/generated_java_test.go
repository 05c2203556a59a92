package clients_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/lab/generated"
)

// The Java filter is a single file, so it has the contract as constants.
func TestGeneratedJavaConstants(t *testing.T) {
	t.Parallel()
	var contract struct {
		Transient  string   `json:"transient_sqlstates"`
		Warnings   []string `json:"standby_warnings"`
		Headers    []string `json:"stored_headers"`
		Base       string   `json:"problem_base"`
		Problems   map[string]map[string]any
		Statements map[string]string
	}
	text, err := os.ReadFile("contract.json")
	require.NoError(t, err)
	require.NoError(t, json.Unmarshal(text, &contract))

	var constants string
	declare := func(format string, args ...any) {
		constants += "    private static final " + fmt.Sprintf(format, args...) + ";\n"
	}
	// The JDK has no JSON parser: headers travel as an array of names and values.
	arrays := strings.NewReplacer("?::text::jsonb", "jsonb_object(?::text[])", "coalesce(response_headers::text, '{}')",
		"ARRAY(SELECT unnest(ARRAY[h.key, h.value]) FROM jsonb_each_text(response_headers) AS h)")
	for _, name := range slices.Sorted(maps.Keys(contract.Statements)) {
		declare("String %s = %q", strings.ToUpper(name), arrays.Replace(regexp.MustCompile(`\$\d+`).ReplaceAllString(contract.Statements[name], "?")))
	}
	declare("Pattern TRANSIENT = Pattern.compile(%q)", contract.Transient)
	declare(`List<String> STANDBY_WARNINGS = List.of("%s")`, strings.Join(contract.Warnings, `", "`))
	declare(`List<String> STORED_HEADERS = List.of("%s")`, strings.Join(contract.Headers, `", "`))
	declare("String PROBLEM_BASE = %q", contract.Base)
	var entries []string
	for _, name := range slices.Sorted(maps.Keys(contract.Problems)) {
		p := contract.Problems[name]
		entries = append(entries, fmt.Sprintf("\n        Map.entry(%q, new Problem(%v, %v, %q, %q, %q, %q))",
			name, p["status"], p["retry_after"], p["code"], p["retry"], p["title"], p["detail"]))
	}
	declare("Map<String, Problem> PROBLEMS = Map.ofEntries(%s)", strings.Join(entries, ","))

	source, err := os.ReadFile("java/IdempotencyGuard.java")
	require.NoError(t, err)
	parts := regexp.MustCompile(`(?s)^(.*// Generated from [^\n]*\n).*(    // End of the generated part.*)$`).FindStringSubmatch(string(source))
	require.NotNil(t, parts)
	generated.File(t, "clients/java/IdempotencyGuard.java", parts[1]+constants+parts[2])
}
