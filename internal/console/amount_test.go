package console

import (
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/money"
)

func TestReadAmount(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]int64{
		"12.34": 1234, "12,34": 1234, "¥12.34": 1234, "￥12.34": 1234, "１２．３４": 1234, "１２，３４元": 1234, " 12.34 CNY ": 1234, "cny 12.34": 1234,
		"12": 1200, "12.3": 1230, "0.01": 1, "1,234.56": 123456, "1.234,56": 123456, "1 234,56": 123456, "1'234.56": 123456,
		"1,234,567": 123456700, "12.34元": 1234, "RMB12": 1200, "007": 700,
	} {
		got, err := readAmount(text, "CNY")
		require.NoError(t, err, text)
		require.Equal(t, want, got.Amount, text)
	}
	for text, want := range map[string]error{
		"": errNoAmount, "  ": errNoAmount, "0": errNoAmount, "0.00": errNoAmount, "1.234": errUnclearAmount, "12.345": errUnclearAmount, "-5": errUnclearAmount,
		"12.": errUnclearAmount, ".5": errUnclearAmount, "1,23,4": errUnclearAmount, "12,34,56": errUnclearAmount, "1.2.3": errUnclearAmount, "1,234.5,6": errUnclearAmount,
		"1e3": errUnclearAmount, "twelve": errUnclearAmount, "1/2": errUnclearAmount, "99999999999999999999": errUnclearAmount, "12\x00": errUnclearAmount,
		"0,500": errUnclearAmount, "6,955": errUnclearAmount, "0,500.00": errUnclearAmount,
		"$12": errOtherCurrency, "12 USD": errOtherCurrency, "12 apples": errOtherCurrency, "1,234.567": errUnclearAmount, "1 2": errUnclearAmount,
	} {
		_, err := readAmount(text, "CNY")
		require.ErrorIs(t, err, want, "%q", text)
	}
	yen, err := readAmount("¥1,000", "JPY")
	require.NoError(t, err)
	require.EqualValues(t, 1000, yen.Amount)
	for _, text := range []string{"1000.00", "0,500"} {
		_, err = readAmount(text, "JPY")
		require.ErrorIs(t, err, errUnclearAmount, text)
	}
	for text, want := range map[string]int64{"0,123": 123, "1234.567": 1234567, "1.5": 1500} {
		dinar, err := readAmount(text, "KWD")
		require.NoError(t, err, text)
		require.Equal(t, want, dinar.Amount, text)
	}
	_, err = readAmount("1,234", "KWD")
	require.ErrorIs(t, err, errUnclearAmount, "one dinar and more, or a thousand")
}

// However an amount is written, it is either parsed to its true value or
// rejected.
func TestReadAmountNeverGuesses(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(26, 1))
	for range 20_000 {
		currency := []string{"CNY", "JPY", "KWD"}[random.IntN(3)]
		want := money.Money{Amount: 1 + random.Int64N(1<<(1+random.IntN(50))), Currency: currency}
		plain, err := want.Decimal()
		require.NoError(t, err)
		whole, fraction, _ := strings.Cut(plain, ".")
		apart := []string{"", ",", ".", "'", " "}[random.IntN(5)]
		for i := len(whole) - 3; i > 0; i -= 3 {
			whole = whole[:i] + apart + whole[i:]
		}
		text := whole
		if point := []string{".", ","}[random.IntN(2)]; fraction != "" && point != apart {
			text += point + fraction
		} else if fraction != "" {
			continue
		}
		if got, err := readAmount(text, currency); err == nil {
			require.Equal(t, want, got, text)
		} else {
			require.ErrorIs(t, err, errUnclearAmount, text)
		}
	}
}
