package guardsql

import (
	"context"
	"crypto/rand"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/pgtest"
)

// docs/roles.md says that the roles of one guard share its scopes, and so must trust each other.
func TestTheRolesOfAGuardShareItsKeys(t *testing.T) {
	t.Parallel()
	tx, err := pgtest.New(t).Conn(t).Begin(t.Context())
	require.NoError(t, err)
	defer func() { _ = tx.Rollback(context.WithoutCancel(t.Context())) }() // this also removes the roles
	as := func(role, query string) (result string) {
		_, err := tx.Exec(t.Context(), "SET LOCAL ROLE "+role)
		require.NoError(t, err)
		require.NoError(t, tx.QueryRow(t.Context(), query).Scan(&result), query)
		return result
	}
	shop, blog := "shop_"+strings.ToLower(rand.Text()), "blog_"+strings.ToLower(rand.Text())
	for _, role := range []string{shop, blog} {
		_, err := tx.Exec(t.Context(), "CREATE ROLE "+role+"; SELECT guard.grant_access('"+role+"')")
		require.NoError(t, err)
	}
	require.Equal(t, "true", as(shop, `SELECT guard.once('webhook:stripe', 'evt_1')::text`))
	require.Equal(t, "false", as(blog, `SELECT guard.once('webhook:stripe', 'evt_1')::text`))
	require.Equal(t, "true", as(blog, `SELECT guard.once('blog:webhook:stripe', 'evt_1')::text`))

	const claim = `guard.claim('user-1', 'k', 'POST /pay', sha256(''))`
	as(shop, `SELECT fence::text FROM `+claim)
	require.Equal(t, "true", as(blog, `SELECT guard.release('user-1', 'k', fence)::text
		FROM guard.inspect('user-1', 'k')`))
	as(shop, `SELECT guard.complete('user-1', 'k', fence, 201, '{}', 'paid')::text FROM `+claim)
	require.Equal(t, "paid", as(blog, `SELECT convert_from(response_body, 'UTF8') FROM `+claim))
	require.Equal(t, "0", as("NONE", `SELECT count(*)::text FROM guard.operator_log`))
}
