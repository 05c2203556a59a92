package csvexport_test

import (
	"bytes"
	"encoding/csv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/csvexport"
)

// A spreadsheet must not run a buyer's text as a formula, and must not round a
// long number.
func TestText(t *testing.T) {
	t.Parallel()
	for text, cell := range map[string]string{
		"tea": "tea", "": "", "=1+1": "'=1+1", "@SUM(A1)": "'@SUM(A1)", "-tea": "'-tea", "\t=1": "'\t=1", "＝1": "'＝1",
		"2026121822001400010500000001": "2026121822001400010500000001\t", "007": "007\t", "12e5": "12e5\t", "12": "12",
	} {
		require.Equal(t, cell, csvexport.Text(text))
	}
	var out bytes.Buffer
	s, err := csvexport.New(&out, "name", "amount")
	require.NoError(t, err)
	require.NoError(t, s.Row([]string{"a \"tea\", large\n"}, "-5.00"))
	require.NoError(t, s.End())
	rows, err := csv.NewReader(strings.NewReader(strings.TrimPrefix(out.String(), "\ufeff"))).ReadAll()
	require.NoError(t, err)
	require.Equal(t, [][]string{{"name", "amount"}, {"a \"tea\", large\n", "-5.00"}}, rows)
}
