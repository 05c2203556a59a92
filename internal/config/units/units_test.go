package units_test

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/config/units"
)

func TestParseDuration(t *testing.T) {
	t.Parallel()
	valid := map[string]time.Duration{
		"0": 0, "-5s": -5 * time.Second, "7d\r\n": 168 * time.Hour, "1.5D": 36 * time.Hour, "2w": 336 * time.Hour,
		"1 hour 30 min": 90 * time.Minute,
	}
	random := rand.New(rand.NewPCG(1, 2))
	for range 1000 {
		days, seconds, exact := random.IntN(3650), random.IntN(100_000), time.Duration(random.Int64())
		valid[fmt.Sprintf("%dd%ds", days, seconds)] = time.Duration(days*86400+seconds) * time.Second
		valid[exact.String()] = exact
	}
	for text, want := range valid {
		got, err := units.ParseDuration(text)
		require.NoError(t, err, text)
		require.Equal(t, want, got, text)
	}
	for _, text := range []string{"", "10", "d", "6M", "1y", "1,5h", "1d2", "1 0s", "999999d", "99999d99999d"} {
		_, err := units.ParseDuration(text)
		require.ErrorContains(t, err, "such as 10s", text)
	}
}

func TestParseSize(t *testing.T) {
	t.Parallel()
	valid := map[string]int64{"0": 0, "12 B": 12, "2MB\n": 2 << 20, "1.5 MiB": 3 << 19, "1Gi": 1 << 30, "8m": 8 << 20}
	random := rand.New(rand.NewPCG(1, 2))
	for range 1000 {
		count := random.Int64N(1 << 40)
		valid[fmt.Sprint(count, "kB")] = count << 10
	}
	for text, want := range valid {
		got, err := units.ParseSize(text)
		require.NoError(t, err, text)
		require.Equal(t, want, got, text)
	}
	for _, text := range []string{"", "MB", "-1MB", "1,5MB", "1.000", "2 apples", "99999999999GB"} {
		_, err := units.ParseSize(text)
		require.ErrorContains(t, err, "such as 65536", text)
	}
}
