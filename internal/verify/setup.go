package verify

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/payonce/payonce/internal/providers/psp"
)

// fatalTroubles are the account problems with which no provider call can work: either the call fails, or its response
// cannot be verified.
var fatalTroubles = []psp.TroubleKind{
	psp.TroubleUnreachable, psp.TroubleClock, psp.TroubleKey, psp.TroubleProviderKey, psp.TroubleCertificate, psp.TroubleAccount,
}

// checkAccount runs the same account check as `payonce doctor`. If a problem affects only one feature, such as
// refunds, it is reported by the later step that uses the feature.
func (r *run) checkAccount(ctx context.Context) Step {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	r.troubles = psp.RunCheck(ctx, r.provider)
	r.accountWorks = !slices.ContainsFunc(r.troubles, func(t psp.Trouble) bool { return t.Affects == 0 && slices.Contains(fatalTroubles, t.Kind) })
	if problems := r.explainTroubles(0); len(problems) > 0 {
		return failed("the account's settings are wrong", problems...)
	}
	return passed("the provider accepts the credentials")
}

// checkServer checks that the URL leads to payonce's API, by listing orders and inspecting the response body. The HTTP
// status alone proves nothing: payonce itself responds 404 if the base path is wrong, and a shop may respond 200 to
// anything.
func (r *run) checkServer(ctx context.Context) Step {
	const do = "start `payonce serve`, or give its address with --url, without /v1 or /webhooks"
	var page struct {
		Orders []struct{} `json:"orders"`
	}
	got, err := r.server.call(ctx, request{method: http.MethodGet, path: "/v1/orders?limit=1"}, &page)
	switch {
	case hasCode(err, "unauthorized"):
		return failed("the server does not know the API key", Problem{Do: "point --url and --database-url at the same installation"})
	case err != nil:
		return failed("payonce's API does not respond at this address", Problem{Detail: err.Error(), Do: do})
	case page.Orders == nil:
		return failed("another service responds at this address", Problem{Do: do})
	}
	r.serverWorks = true
	if at, err := http.ParseTime(got.header.Get("Date")); err == nil && time.Until(at).Abs() > psp.MaxSkew {
		return failed(fmt.Sprintf("the server's clock is %s off this machine's", time.Until(at).Abs().Round(time.Second)),
			Problem{Do: "synchronize both clocks, for instance with chrony: providers reject signatures that are minutes off"})
	}
	r.clocksAgree = true
	return passed("the server accepts the API key")
}
