package postgres_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/database/postgres"
	"github.com/payonce/payonce/internal/testkit/pgtest"
)

func TestNamedBindsByNameAndPassesZeroAsNull(t *testing.T) {
	t.Parallel()
	conn := pgtest.Empty(t).Conn(t)
	_, err := conn.Exec(t.Context(), `CREATE FUNCTION public.show(a text, b text, c int) RETURNS text
		LANGUAGE sql RETURN format('%L %L %L', a, b, c)`)
	require.NoError(t, err)
	type params struct {
		C int    `sql:"c,int,null"`
		B string `sql:"b,text,null"`
		A string `sql:"a,text"`
	}
	show := postgres.Named[params]("SELECT public.show(...)")
	for want, given := range map[string]params{`'' NULL NULL`: {}, `'x' 'y' '3'`: {A: "x", B: "y", C: 3}} {
		var got string
		require.NoError(t, conn.QueryRow(t.Context(), show.SQL, show.Args(given)...).Scan(&got))
		require.Equal(t, want, got)
	}
	require.Panics(t, func() { postgres.Named[struct{ Untagged int }]("SELECT f(...)") })
	require.Panics(t, func() { postgres.Named[params]("SELECT f()") })
}
