package alipay

import (
	"fmt"
	"testing"

	sdk "github.com/smartwalle/alipay/v3"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/providers/psp"
)

func TestClassified(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		op      operation
		problem sdk.Error
		verdict psp.Verdict
		code    string
	}{
		{charging, sdk.Error{Code: "40004", SubCode: "ACQ.SOMETHING_NEW"}, psp.InDoubt, "ACQ.SOMETHING_NEW"},
		{charging, sdk.Error{Code: "40006", SubCode: "isv.something-new"}, psp.Transient, "isv.something-new"},
		{refunding, sdk.Error{Code: "40002", SubCode: "isv.app-cert-expired"}, psp.Transient, "isv.app-cert-expired"},
		{refunding, sdk.Error{Code: "20000", SubCode: "isp.something-new"}, psp.InDoubt, "isp.something-new"},
		{asking, sdk.Error{Code: "40002", SubCode: "isv.app-cert-expired"}, psp.InDoubt, "isv.app-cert-expired"},
		{charging, sdk.Error{Code: "50000"}, psp.InDoubt, "50000"},
		{charging, sdk.Error{Code: "40004"}, psp.InDoubt, "40004"},
		{charging, sdk.Error{}, psp.InDoubt, ""},
		{charging, sdk.Error{Code: "40005"}, psp.Transient, "40005"},
		{charging, sdk.Error{Code: "40004", SubCode: codeTradeNotExist}, psp.InDoubt, codeTradeNotExist},
		{refunding, sdk.Error{Code: "40004", SubCode: codeTradeNotExist}, psp.Terminal, codeTradeNotExist},
		{asking, sdk.Error{Code: "40004", SubCode: codeTradeNotExist}, psp.NotFound, codeTradeNotExist},
		{refunding, sdk.Error{Code: "40004", SubCode: "ACQ.REFUND_CHARGE_ERROR"}, psp.Terminal, "ACQ.REFUND_CHARGE_ERROR"},
	} {
		t.Run(fmt.Sprintf("%d %s", test.op, test.code), func(t *testing.T) {
			t.Parallel()
			result := classifyRejection(test.op, test.problem)
			require.Equal(t, test.verdict, result.Verdict)
			require.Equal(t, test.code, result.Code)
		})
	}
}
