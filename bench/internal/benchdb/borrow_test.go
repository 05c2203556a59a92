//go:build slow

package benchdb

import (
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"
)

func TestReplacingTheDatabaseKeepsTheRestOfTheAddress(t *testing.T) {
	t.Parallel()
	addresses := []string{"host=db password='a b' dbname=shop", "dbname=shop host=db", "host=db database=shop"}
	for _, credentials := range []string{"", "me@", "me:a%2Fb%40@", "me:a?b@"} {
		for _, hosts := range []string{"db", "db:6432", "[::1]:5433", "a:1,b:2"} {
			for _, path := range []string{"", "/", "/shop", "/a%20b"} {
				for _, query := range []string{"", "?dbname=shop", "?sslmode=disable&dbname=shop&application_name=a/b"} {
					addresses = append(addresses, "postgres://"+credentials+hosts+path+query)
				}
			}
		}
	}
	describe := func(address string) (database string, rest []any) {
		c, err := pgconn.ParseConfig(address)
		require.NoError(t, err, address)
		return c.Database, []any{c.Host, c.Port, c.User, c.Password, len(c.Fallbacks), c.RuntimeParams}
	}
	for _, address := range addresses {
		_, want := describe(address)
		database, got := describe(replaceDatabase(address, "scratch"))
		require.Equal(t, "scratch", database, address)
		require.Equal(t, want, got, address)
	}
}
