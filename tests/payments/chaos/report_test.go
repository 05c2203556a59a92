package chaos

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/ledger"
)

func TestReportEndsWithItsExemptions(t *testing.T) {
	t.Parallel()
	for ending, used := range map[string][]ledger.Exemption{
		"none": new(ledger.Evidence).ListExemptions(),
		"lost: 2\n    lost, order a: one\n    lost, order b: two": {{Rule: "lost", OrderID: "a", Detail: "one"}, {Rule: "lost", OrderID: "b", Detail: "two"}},
	} {
		var text strings.Builder
		require.NoError(t, Report{Exemptions: used}.Print(&text))
		require.Regexp(t, "\nexemptions used: "+ending+"\n$", text.String())
	}
}
