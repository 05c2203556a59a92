package sql_test

import (
	"io/fs"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/sql"
)

var (
	functionBody  = regexp.MustCompile(`(?s)\$function\$(.*?)\$function\$`)
	commentOrText = regexp.MustCompile(`--.*|'[^']*'`)
	paymentsCall  = regexp.MustCompile(`\bpayments\.(\w+)\(`)
)

// readCalls maps each payment function to those that it calls.
func readCalls(t *testing.T) map[string][]string {
	calls := map[string][]string{}
	require.NoError(t, fs.WalkDir(sql.Files, "payments", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		source, err := fs.ReadFile(sql.Files, name)
		body := commentOrText.ReplaceAllString(functionBody.FindString(string(source)), "")
		caller := strings.TrimSuffix(path.Base(name), ".sql")
		for _, call := range paymentsCall.FindAllStringSubmatch(body, -1) {
			calls[caller] = append(calls[caller], call[1])
		}
		return err
	}))
	return calls
}

// findCircle returns a chain of calls that ends with a function which it already contains, or nil.
func findCircle(calls map[string][]string) []string {
	isClear := map[string]bool{}
	var visit func(chain, next []string) []string
	visit = func(chain, next []string) []string {
		for _, name := range next {
			longer := append(slices.Clone(chain), name)
			if at := slices.Index(chain, name); at >= 0 {
				return longer[at:]
			}
			if isClear[name] {
				continue
			}
			if circle := visit(longer, calls[name]); circle != nil {
				return circle
			}
			isClear[name] = true
		}
		return nil
	}
	return visit(nil, slices.Sorted(maps.Keys(calls)))
}

// Calls run from entry points to decisions to writes, so a reader can follow a payment from its start to its end.
func TestPaymentFunctionsHaveNoCircleOfCalls(t *testing.T) {
	t.Parallel()
	calls := readCalls(t)
	require.Empty(t, findCircle(calls))

	calls["open_case"] = append(calls["open_case"], "settle_payments")
	require.Subset(t, findCircle(calls), []string{"open_case", "settle_payments"}, "a planted circle is found")
}
