//go:build slow

package verify_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/verify"
)

func TestWhatANewAccountLacksIsNotChecked(t *testing.T) {
	t.Parallel()
	type set = map[string]string
	statement := []string{"statement"}
	for name, test := range map[string]struct {
		account   pspsim.Account
		settings  set
		unchecked []string
		says      string
	}{
		"alipay registered lately": {pspsim.Account{AlipayRegisteredAt: time.Now().AddDate(0, 0, -3)}, nil, statement, "no statement of the last week"},
		"alipay without a payment": {pspsim.Account{AlipayBillCode: "TYPE_NOT_SUPPORTED"}, nil, statement, "a signed payment product and a first payment"},
		"alipay at its rate limit": {pspsim.Account{AlipayBillCode: "USER_RATE_LIMIT"}, nil, statement, "USER_RATE_LIMIT: the provider is busy"},
		"alipay sandbox without a log": {
			pspsim.Account{Forbidden: []string{"alipay alipay.data"}}, set{"gateway_url": "https://openapi-sandbox.dl.alipaydev.com/alipay/gateway.do"},
			[]string{"event list", "statement"}, "check again with the live account",
		},
		"stripe unclaimed": {pspsim.Account{Forbidden: []string{"stripe GET /v1/balance"}}, set{"secret_key": unclaimedKey}, statement, "stripe sandbox claim"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			report := install(t, setup{provider: strings.Fields(name)[0], sim: pspsim.Options{Account: test.account}, settings: test.settings}).run(t)
			require.Empty(t, list(report, verify.Failed), "%+v", report)
			require.Equal(t, test.unchecked, list(report, verify.NotChecked))
			require.Contains(t, fmt.Sprintf("%+v", report), test.says)
		})
	}
}
