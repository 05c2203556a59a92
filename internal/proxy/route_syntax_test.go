package proxy

import (
	"fmt"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestRoutesInAnotherSyntax(t *testing.T) {
	t.Parallel()
	load := func(path string) error {
		_, err := ParseConfig(fmt.Appendf(nil, "service: a\ndefaults: {scope: 'fixed:a'}\nroutes: [{path: %q}]", path))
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
			require.ErrorContains(t, load(path), "write "+strconv.Quote(want), path)
			require.ErrorContains(t, load(path), "line 3", path)
		}
		require.NoError(t, load(want), want)
	}
	for _, path := range []string{
		"/", "/v1/orders:cancel", "/v1/{id}:cancel", "/$batch", "/Orders({id})/Pay", "/{id:[0-9]{3}}", "/{a:x/.*/y}", "/支付",
		"/v1/{name=*}:cancel", "/100%", "/a%2Fb/{id}", "/{id:[a-z%20]+}", "/Claim/$submit", "/o/$each/Pay", "/o/$void",
		"/{id: ?[0-9]+}",
	} {
		require.Equal(t, path, respellPath(path))
	}
	require.ErrorContains(t, load("/o/{rest...}"), `write "/o/{rest:.*}"`)
}
