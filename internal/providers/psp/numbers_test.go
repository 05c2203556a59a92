package psp_test

import (
	"cmp"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/providers/psp"
)

const charge = "ch_0123456789abcdef0123456789abcdef"

// Whatever the order ID is, the provider accepts the references that are derived
// from it.
func TestNumbers(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 2))
	alphabet := []rune("abcXYZ0189-_|* /é茶.\x00")
	for _, rule := range []psp.Numbers{
		{Min: 1, Max: 64, Also: "_-", Separator: "_"}, {Min: 6, Max: 32, Also: "_-|*", Separator: "-"}, {Min: 1, Max: 20},
	} {
		for range 2000 {
			id := make([]rune, 1+random.IntN(64))
			for i := range id {
				id[i] = alphabet[random.IntN(len(alphabet))]
			}
			first, stem := rule.For("p1", string(id), charge)
			for _, number := range []string{cmp.Or(first, stem+"abcdef"), stem + "abcdef"} {
				require.GreaterOrEqual(t, len(number), rule.Min)
				require.LessOrEqual(t, len(number), rule.Max)
				require.Empty(t, strings.Trim(number, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"+rule.Also))
				require.True(t, strings.HasPrefix(number, "p1"))
			}
		}
	}
	first, stem := psp.Numbers{Min: 6, Max: 32, Also: "_-|*", Separator: "-"}.For("", "order-1", charge)
	require.Equal(t, "order-1", first)
	require.Equal(t, "order-1-", stem)
	first, _ = psp.Numbers{}.For("p", "order-1", charge)
	require.Equal(t, charge, first)
}

func TestMark(t *testing.T) {
	t.Parallel()
	for _, order := range []string{"order-1", "订单 1/=&", ""} {
		mark := psp.Mark{ChargeID: charge, OrderID: order}
		require.Equal(t, mark, psp.ParseMark(mark.String()))
		require.Regexp(t, `^[A-Za-z0-9_.-]{1,128}$`, mark.String())
	}
	long := psp.Mark{ChargeID: charge, OrderID: strings.Repeat("茶", 64)}
	require.Equal(t, psp.Mark{ChargeID: charge}, psp.ParseMark(long.String()))
	for _, other := range []string{"", "table 7", "ch_1", charge + ".!", charge + "x"} {
		require.Equal(t, psp.Mark{}, psp.ParseMark(other))
	}
}

func TestGuessOrderID(t *testing.T) {
	t.Parallel()
	rule := psp.Numbers{Min: 1, Max: 64, Also: "_-", Separator: "_"}
	random := rand.New(rand.NewPCG(3, 4))
	for range 2000 {
		id := make([]byte, 1+random.IntN(55))
		for i := range id {
			id[i] = "p1aZ_-"[random.IntN(6)]
		}
		_, stem := rule.For("p1", string(id), charge)
		require.Equal(t, string(id), rule.GuessOrderID("p1", stem+"abcdef"))
	}
	for _, other := range []string{"", "p1", "p1_abcdef", "p1order-abcdef", "p2order_abcdef", "p1order_abc"} {
		require.Empty(t, rule.GuessOrderID("p1", other), other)
	}
}
