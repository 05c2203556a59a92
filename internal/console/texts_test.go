package console

import (
	"net/netip"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/i18n"
	"github.com/payonce/payonce/internal/testkit/pgtest"
)

func TestBothLanguagesShowTheSameArguments(t *testing.T) {
	t.Parallel()
	args := []any{"<1>", "<2>", "<3>", "<4>", "<5>"}
	shown := regexp.MustCompile(`<\d>`)
	for name := range texts {
		english, chinese := translate(i18n.English, name, args...), translate(i18n.Chinese, name, args...)
		require.NotEmpty(t, english, name)
		require.NotEmpty(t, chinese, name)
		require.ElementsMatch(t, shown.FindAllString(english, -1), shown.FindAllString(chinese, -1), name)
	}
}

func TestEveryEventHasAText(t *testing.T) {
	t.Parallel()
	for _, event := range pgtest.New(t).JournalEvents(t) {
		require.NotEmpty(t, texts["event."+event], event)
	}
	for name := range texts {
		if kind, isWebhook := strings.CutPrefix(name, "webhook_kind."); isWebhook {
			require.NotEmpty(t, texts["event."+kind+"_written"], kind)
			require.NotEmpty(t, texts["event."+kind+"_delivered"], kind)
		}
	}
}

func TestText(t *testing.T) {
	t.Parallel()
	require.Equal(t, "立即向 Stripe 查询", translate(i18n.Chinese, "ask", "Stripe"))
	require.Equal(t, "立即向支付宝查询", translate(i18n.Chinese, "ask", "支付宝"))
	require.Equal(t, "作用域 B 中没有幂等键 A。", translate(i18n.Chinese, "key_missing", "A", "B"))
	require.Equal(t, "没有找到“{a} 茶%s”。", translate(i18n.Chinese, "search_nothing", "{a} 茶%s"), "what was typed stays as it is")
}

func TestPeriod(t *testing.T) {
	t.Parallel()
	for d, want := range map[time.Duration]string{
		-time.Second: "0 s", 1500 * time.Millisecond: "2 s", 119 * time.Second: "119 s", 2 * time.Minute: "2 min",
		3 * time.Hour: "3 h", 47 * time.Hour: "47 h", 48 * time.Hour: "2 d",
	} {
		require.Equal(t, want, formatPeriod(i18n.English, d))
	}
	require.Equal(t, "3 小时", formatPeriod(i18n.Chinese, 3*time.Hour))
}

func TestThrottle(t *testing.T) {
	t.Parallel()
	throttled, now := newThrottle(), time.Unix(1_800_000_000, 0)
	eve := netip.MustParseAddr("192.0.2.1")
	for range burst {
		require.Zero(t, throttled.attempt(eve, now))
	}
	require.Equal(t, guessInterval, throttled.attempt(eve, now))
	require.Zero(t, throttled.attempt(netip.MustParseAddr("192.0.2.2"), now), "another address")
	require.Zero(t, throttled.attempt(eve, now.Add(guessInterval)), "one more after a while")
	require.NotZero(t, throttled.attempt(eve, now.Add(guessInterval)))
	throttled.reset(eve, now)
	require.Zero(t, throttled.attempt(eve, now.Add(guessInterval)))

	for range burst {
		require.Zero(t, throttled.attempt(netip.MustParseAddr("2001:db8::1"), now))
	}
	require.NotZero(t, throttled.attempt(netip.MustParseAddr("2001:db8::ffff:1"), now), "of the same customer's network")
}

// However many addresses guess passwords, memory stays bounded: the addresses
// beyond the limit share one allowance.
func TestThrottleIsBounded(t *testing.T) {
	t.Parallel()
	throttled, now := newThrottle(), time.Now()
	address := netip.MustParseAddr("10.0.0.0")
	var waited int
	for range maxThrottled + 100 {
		address = address.Next()
		for range 2 {
			if throttled.attempt(address, now) > 0 {
				waited++
			}
		}
	}
	require.LessOrEqual(t, len(throttled.byAddr), maxThrottled+1)
	require.Equal(t, 2*100-burst, waited)
}

func TestSessions(t *testing.T) {
	t.Parallel()
	now := time.Unix(1_800_000_000, 0)
	ours := newSessions("a password of tests", true)
	token, err := ours.begin("ann", now)
	require.NoError(t, err)
	found, ok := ours.read(token, now.Add(sessionLife-time.Second))
	require.True(t, ok)
	require.Equal(t, "ann", found.Subject)
	_, ok = ours.read(token, now.Add(sessionLife))
	require.False(t, ok, "its life is over")
	_, ok = newSessions("another password", true).read(token, now)
	require.False(t, ok, "the password has changed")
	_, ok = newSessions("a password of tests", true).read(token, now)
	require.True(t, ok, "another server with the same password")
	parts := strings.Split(token, ".")
	signed, signature := parts[0]+"."+parts[1], parts[2]
	unsigned := "eyJhbGciOiJub25lIn0." + parts[1] + "." // its header is {"alg":"none"}
	for _, forged := range []string{signed + "x." + signature, signed + ".", signed, unsigned, token + "A"} {
		_, ok = ours.read(forged, now)
		require.False(t, ok, forged)
	}
}
