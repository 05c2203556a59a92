package proxy

import (
	"fmt"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestRoutesInAnotherSyntax(t *testing.T) {
	t.Parallel()
	load := func(defaults Mode, path string, mode Mode, next string) error {
		const file = "defaults: {guard: %q}\nroutes: [{path: %q, guard: %q}, %s]"
		_, err := ParseConfig(fmt.Appendf(nil, file, defaults, path, mode, next))
		return err
	}
	for want, paths := range map[string][]string{
		"/o/{id}/pay": {
			"/o/:id/pay", "/o/*/pay", "/o/<id>/pay", "/o/<int:id>/pay", "/o/[id]/pay", "/o/${id}/pay", "/o/{id:int}/pay",
			`/o/:id(\d+)/pay`, `/o/(\d+)/pay$`, "/o/[^/]+/pay", "/o/(?P<id>[^/]+)/pay", "/o/:id/pay(.:format)", "/o/$id/pay",
			"/o/{id:int?}/pay",
		},
		`/o/{id:\d+}/pay`: {`/o/{id: \d+}/pay`, `/o/{id : \d+}/pay`},

		"/o/{rest:.*}": {"/o/*", "/o/**", "/o/.*", "/o/*rest", "/o/<path:rest>", "/o/[...rest]", "/o/{rest:path}"},
		"/o{rest:.*}":  {"/o*"},
		"/o":           {"/o?action=pay", "/o ", "/o\n"},
		"/café/{id}":   {"/caf%C3%A9/{id}", "/caf%c3%a9/:id"},

		"/s/{shop_id}/o/{orderId}":     {"/s/$shop_id/o/$orderId"},
		"/v1/shops/{id}/o/{id}:cancel": {"/v1/{order.name=shops/*/o/*}:cancel"},
	} {
		for _, path := range paths {
			require.ErrorContains(t, load(Off, path, Required, ""), "write "+strconv.Quote(want), path)
			require.ErrorContains(t, load(Required, path, Required, `{path: "/{a:.*}", guard: off}`), "line 2", path)
			require.NoError(t, load(Optional, path, Required, ""), path)
			require.NoError(t, load(Off, path, Off, ""), path)
			require.NoError(t, load(Off, path, Required, `{path: "/{a:.*}", guard: required}`), path)
		}
		require.Equal(t, want, respellPath(want))
		require.NoError(t, load(Off, want, Required, ""), want)
	}
	for _, path := range []string{
		"/", "/v1/orders:cancel", "/v1/{id}:cancel", "/$batch", "/Orders({id})/Pay", "/{id:[0-9]{3}}", "/{a:x/.*/y}", "/支付",
		"/v1/{name=*}:cancel", "/100%", "/a%2Fb/{id}", "/{id:[a-z%20]+}", "/Claim/$submit", "/o/$each/Pay", "/o/$void",
		"/{id: ?[0-9]+}",
	} {
		require.Equal(t, path, respellPath(path))
	}
	// This matches one segment, so it keeps working, with a warning.
	require.Equal(t, "/o/{rest:.*}", respellPath("/o/{rest...}"))
	require.NoError(t, load(Off, "/o/{rest...}", Required, ""))
}
