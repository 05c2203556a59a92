package sql_test

import (
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/sql"
)

func TestListSignaturesFindsTheInputTypes(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(3, 4))
	pick := func(choices ...string) string { return choices[random.IntN(len(choices))] }
	for range 500 {
		var parameters, inputs []string
		for range random.IntN(5) {
			mode := pick("", "", "IN ", "OUT ", "INOUT ", "VARIADIC ")
			kind := pick("text", "text[]", "double precision", "guard.result")
			value := pick("", " DEFAULT 'it''s, ) --'", " DEFAULT f(1, (2))", " DEFAULT ARRAY[1, 2]", " DEFAULT (1)")
			parameters = append(parameters, pick("", "\n  ", " -- it's a, b)\n")+mode+"p_a  "+kind+value)
			if mode != "OUT " {
				inputs = append(inputs, kind)
			}
		}
		source := "-- Unlike s.other(text), it's new.\nCREATE OR REPLACE " + pick("FUNCTION", "PROCEDURE") +
			" s.f(" + strings.Join(parameters, ",") + ") RETURNS TABLE (a int, b int)"
		require.Equal(t, []string{"s.f(" + strings.Join(inputs, ", ") + ")"}, sql.ListSignatures(source), source)
		require.NotPanics(t, func() { sql.ListSignatures(source[:random.IntN(len(source))]) })
	}
}
