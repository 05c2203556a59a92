package i18n_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/i18n"
)

var now = time.Date(2026, 12, 20, 4, 5, 6, 0, time.UTC)

func TestFormat(t *testing.T) {
	t.Parallel()
	english := i18n.Locale{Now: now}
	text := i18n.Text{"{who} paid[ {amount}][ with {provider}].", "{who}支付了[{amount}]。"}
	require.Equal(t, "Ann paid ¥1.", english.Format(text, i18n.Facts{"who": "Ann", "amount": "¥1"}))
	require.Equal(t, "{amount} paid [x]{who}.", english.Format(text, i18n.Facts{"who": "{amount}", "amount": "[x]{who}"}), "a fact is no text")
	chinese := i18n.Locale{Language: i18n.Chinese, Now: now}
	require.Equal(t, "Ann 支付了 ¥1。", chinese.Format(text, i18n.Facts{"who": "Ann", "amount": "¥1"}))
	require.Equal(t, "买家支付了。", chinese.Format(text, i18n.Facts{"who": "买家"}))

	require.Equal(t, "20 December at 04:05 UTC", english.Moment(now))
	require.Equal(t, "12月20日 04:05 UTC", chinese.Moment(now))
	require.Equal(t, "20 December 2025", english.Day(now.AddDate(-1, 0, 0)))
	shanghai := i18n.Locale{Now: now, Zone: time.FixedZone("", 8*60*60)}
	require.Equal(t, "12:05:06", shanghai.Clock(now))
	require.Equal(t, "20 December at 12:05", shanghai.Moment(now))
	require.Equal(t, "21 December", shanghai.Day(now.Add(12*time.Hour)))
}
