package alipay

import (
	"strings"
	"testing"

	sdk "github.com/smartwalle/alipay/v3"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/providers/psp"
)

func TestSubjectIsFitted(t *testing.T) {
	t.Parallel()
	for given, sent := range map[string]string{
		"Tea & Cake": "Tea ＆ Cake", "T恤 红色/XL": "T恤 红色／XL", "1+1=2": "1+1＝2",
		strings.Repeat("茶", 129): strings.Repeat("茶", 85), strings.Repeat("a", 257): strings.Repeat("a", 256), strings.Repeat("/", 100): strings.Repeat("／", 85),
	} {
		require.Equal(t, sent, subjectOf(psp.ChargeRequest{Subject: given}))
	}
}

func TestBothCodesForAnUnknownTradeMeanNotFound(t *testing.T) {
	t.Parallel()
	for _, code := range []string{"ACQ.TRADE_NOT_EXIST", "TRADE_NOT_EXIST"} {
		problem := sdk.Error{Code: "40004", SubCode: code}
		result, failed := failure(asking, nil, &problem, func() sdk.Error { return problem })
		require.True(t, failed)
		require.Equal(t, psp.NotFound, result.Verdict, code)
	}
}
