//go:build slow && nightly

package cli

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/pspsim"
)

// extremes has 0, a negative and the largest value of each numeric flag type.
var extremes = map[string][]string{
	"duration": {"0", "-1s", "2562047h47m16s"},
	"int":      {"0", "-1", "9223372036854775807"},
	"int64":    {"0", "-1", "9223372036854775807"},
}

func forEachExtreme(cmd *cobra.Command, try func(flag, value string)) {
	cmd.Flags().VisitAll(func(flag *pflag.Flag) {
		for _, value := range extremes[flag.Value.Type()] {
			try("--"+flag.Name, value)
		}
	})
}

// For each extreme flag value, the server must either refuse to start and name the flag, or start and
// process charges.
func TestServersWithExtremeSettings(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		cmd     *cobra.Command
		start   func(*shop, ...string) (func() error, error)
		refused []string
	}{
		"serve": {newServe(), (*shop).serve, []string{"--checkout-time -", "--erase-after -", "--lease 0", "--lease -", "--provider-deadline 0", "--provider-deadline -", "--provider-deadline 2", "--purge-every -"}},
		"proxy": {newProxy(), (*shop).proxy, []string{"--purge-every -", "--upstream-dial -"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s, orders, refused := newShop(t, pspsim.BuyerWaits), 0, []string{}
			forEachExtreme(test.cmd, func(flag, value string) {
				if flag == "--batch-size" {
					require.ErrorContains(t, test.cmd.Flags().Set("batch-size", value), flag)
					return
				}
				if flag == "--drain-delay" && value[0] == '2' {
					// With the largest drain delay, the server would never stop, so do not start it. Check only that
					// its shutdown timeout does not overflow.
					require.Positive(t, parseServerFlags(t, flag, value).config.HaltAfter())
					return
				}
				stop, err := test.start(s, flag, value)
				if err != nil {
					require.ErrorContains(t, err, flag)
					refused = append(refused, flag+" "+value[:1])
					return
				}
				for _, charge := range []func(string) string{cardCharge, qrCharge} {
					orders++
					order := fmt.Sprint("order", orders)
					status, text := s.post("/v1/charges", order, charge(order))
					require.Equal(t, http.StatusCreated, status, "%s %s: %s", flag, value, text)
					require.Equal(t, text, s.expect(http.StatusCreated, "/v1/charges", order, charge(order)))
				}
				require.NoError(t, stop(), flag, value)
			})
			require.Equal(t, test.refused, refused)
		})
	}
}

func TestCommandsWithExtremeSettings(t *testing.T) {
	t.Parallel()
	s := newShop(t, pspsim.BuyerWaits)
	_, err := s.serve()
	require.NoError(t, err)
	s.expect(http.StatusCreated, "/v1/charges", "k", cardCharge("order1"))
	arguments := map[string][]string{
		"healthcheck": {"http://" + s.address + "/readyz"}, "orders find": {"order1"}, "stock show": {"tea"},
		"keys find": {"k"},
	}
	// Skip these commands. The first four run servers, and TestServersWithExtremeSettings covers serve and proxy. In the
	// last four, the numeric flags are input values, not settings.
	others := []string{"serve", "dev", "proxy", "console", "keys resolve", "statement import", "stock adjust", "verify"}
	visitCommands(newRoot(), func(cmd *cobra.Command, path []string) {
		name := strings.Join(path, " ")
		forEachExtreme(cmd, func(flag, value string) {
			if slices.Contains(others, name) {
				return
			}
			args := slices.Concat(path, arguments[name], []string{flag + "=" + value})
			if cmd.Flags().Lookup("database-url") != nil {
				args = append(args, "--database-url", s.db.URL)
			}
			if text, code := command(t, "", args...); code == exitFailed && !strings.Contains(text, flag) {
				t.Errorf("%s %s %s: %s", name, flag, value, text)
			}
		})
	})
}
