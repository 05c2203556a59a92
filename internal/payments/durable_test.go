package payments_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/pgtest"
)

func TestEveryPublicFunctionThatCanWriteCommitsDurably(t *testing.T) {
	t.Parallel()
	var lacking []string
	require.NoError(t, pgtest.New(t).Conn(t).QueryRow(t.Context(), `
		SELECT array_agg(p.proname::text)
		  FROM pg_proc AS p
		 WHERE p.pronamespace = 'payments'::regnamespace AND p.provolatile = 'v'
		   AND obj_description(p.oid, 'pg_proc') !~ '^(Internal|Trigger):'
		   AND p.prosrc !~ '\nBEGIN IF current_setting\(.synchronous_commit.\)'`).Scan(&lacking))
	require.Empty(t, lacking)
}
