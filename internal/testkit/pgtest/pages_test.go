package pgtest_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/pgtest"
)

func TestPagesCountsTablesButNotTheCatalog(t *testing.T) {
	t.Parallel()
	conn := pgtest.Unused(t).Conn(t)
	pgtest.RunScript(t, conn, `
		CREATE TABLE public.wide (filler char(1000)) WITH (fillfactor = 10, autovacuum_enabled = off);
		INSERT INTO public.wide SELECT '' FROM generate_series(1, 40);
		CREATE FUNCTION public.read_both() RETURNS bigint LANGUAGE plpgsql
		AS 'BEGIN RETURN (SELECT count(*) FROM public.wide) + (SELECT count(*) FROM pg_proc); END'`)
	for range 2 {
		require.Equal(t, 40, pgtest.Pages(t, conn, "SELECT public.read_both()"))
	}
}
