//go:build slow

package verify_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/verify"
)

// reversingAtOnce wraps a provider and removes the wait before a reversal. The simulator needs no such wait.
type reversingAtOnce struct {
	psp.Verifiable

	// refuses simulates an account that may not reverse a payment.
	refuses bool
}

func (r reversingAtOnce) Close(ctx context.Context, trade psp.Trade) psp.CloseResult {
	if !r.refuses {
		return r.Verifiable.Close(ctx, trade)
	}
	return psp.CloseResult{ChargeResult: r.Query(ctx, trade), Reversal: psp.ReversalRefused}
}

func (r reversingAtOnce) PlanRoundTrip(ctx context.Context, method string) psp.RoundTrip {
	trip := r.Verifiable.PlanRoundTrip(ctx, method)
	trip.PaymentCode.ReversalWait = 0
	return trip
}

func TestPaymentCodeAndItsReversalAreVerified(t *testing.T) {
	t.Parallel()
	code := func(prefix string, serial int) string { return fmt.Sprintf("%s%016d", prefix, serial) }
	atOnce := []string{code(pspsim.WeChatCodeNoPassword, 1), code(pspsim.WeChatCodeNoPassword, 2)}
	for name, test := range map[string]struct {
		setup

		refuses bool
		codes   []string
		step    string
		status  verify.Status
	}{
		"no password":    {codes: atOnce, step: "reversal", status: verify.Passed},
		"passwords":      {codes: []string{code("13", 1), code(pspsim.WeChatCodePasswordError, 2)}, step: "reversal", status: verify.Passed},
		"no code":        {codes: []string{""}, step: "charge", status: verify.NotChecked},
		"a mistyped one": {codes: []string{"1234"}, step: "charge", status: verify.Failed},
		"an expired one": {codes: []string{code(pspsim.WeChatCodeExpired, 1)}, step: "charge", status: verify.Failed},
		"no second code": {codes: []string{atOnce[0], ""}, step: "reversal", status: verify.NotChecked},
		"one code twice": {codes: []string{atOnce[0], atOnce[0]}, step: "reversal", status: verify.Failed},
		"no webhook":     {setup: setup{blocked: true}, codes: atOnce, step: "refund webhook", status: verify.Failed},
		"no reversals":   {refuses: true, codes: atOnce, step: "reversal", status: verify.Failed},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test.provider = "wechat"
			in := install(t, test.setup)
			if test.blocked {
				in.options.WebhookTimeout = time.Millisecond
			}
			for i, provider := range in.options.Accounts[""] {
				if verifiable, ok := provider.(psp.Verifiable); ok {
					in.options.Accounts[""][i] = reversingAtOnce{verifiable, test.refuses}
				}
			}
			in.options.Method = "codepay"
			in.options.ReadPaymentCode = func(context.Context, string) (next string) {
				next, test.codes = test.codes[0], test.codes[1:]
				return next
			}
			report := in.run(t)
			require.Contains(t, list(report, test.status), test.step, "%+v", report)
			require.Empty(t, test.codes)
			require.Zero(t, in.countKept())
			if test.status == verify.Passed {
				require.Empty(t, list(report, verify.Failed))
				require.Contains(t, list(report, verify.Passed), "refund webhook")
				require.Len(t, in.simulator.Ledger(), 4)
			}
		})
	}
}
