package twoctwop

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/providers/psp"
)

func TestClassified(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		op      operation
		code    string
		verdict psp.Verdict
	}{
		{charging, "7777", psp.InDoubt}, {charging, "", psp.InDoubt}, {charging, "00", psp.InDoubt},
		{charging, "9042", psp.Transient}, {charging, "9059", psp.Terminal}, {charging, "4005", psp.InDoubt},
		{asking, "0000", psp.Succeeded}, {asking, "2002", psp.NotFound}, {asking, "4051", psp.Terminal},
		{asking, "9042", psp.InDoubt}, {asking, "9059", psp.InDoubt}, {asking, "7777", psp.InDoubt}, {asking, "00", psp.InDoubt},
		{refunding, "0000", psp.InDoubt}, {refunding, "16", psp.Terminal}, {refunding, "42", psp.Pending}, {refunding, "77", psp.InDoubt},
		{askingRefund, "16", psp.NotFound}, {askingRefund, "44", psp.InDoubt}, {askingRefund, "00", psp.InDoubt},
	} {
		result := classifyCode(test.op, test.code, "description")
		require.Equal(t, test.verdict, result.Verdict, "%+v", test)
		require.Equal(t, test.code, result.Code)
		require.Equal(t, "description", result.Message)
	}
}

// 2C2P repeats its rejection of a reference, even if only the balance was too low.
func TestRejectionSpendsTheReference(t *testing.T) {
	t.Parallel()
	for code, spent := range map[string]bool{"46": true, "48": true, "44": true, "00": false} {
		require.Equal(t, spent, classifyCode(refunding, code, "").Spent, code)
	}
}

// No code about a payment's state is classified as Transient. That would allow a retry, although the payment may have
// been made.
func TestOnlyTheGateIsTransient(t *testing.T) {
	t.Parallel()
	for code, means := range codes {
		require.NotEqual(t, psp.Transient, means.payment, code)
		require.NotEqual(t, psp.NotFound, means.token, code)
		require.NotEqual(t, psp.NotFound, means.refund, code)
		if means.token == psp.Transient || means.refund == psp.Transient {
			require.Equal(t, psp.InDoubt, means.payment, code)
		}
	}
}
