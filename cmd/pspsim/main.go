// Command pspsim simulates payment service providers over their real protocols.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/version"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := newRoot().ExecuteContext(ctx)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "pspsim:", err)
		os.Exit(1)
	}
}

func newRoot() *cobra.Command {
	var listen, keysDir, buyer string
	var printEnv bool
	var options pspsim.Options
	cmd := &cobra.Command{
		Use:   "pspsim",
		Short: "Simulate payment service providers over their real protocols",
		Long: `pspsim responds as the providers do, each below its own path and where its SDKs look
for it, with keys that it makes on first start. It moves no money: GET /ledger shows
what would have moved. Codes and links lead to pages on which a person can pay;
/pay/ lists what is open.

docs/psp/simulator.md lists its controls.`,
		Version:       version.Get().String(),
		Args:          cobra.NoArgs,
		SilenceUsage:  true,
		SilenceErrors: true,
		RunE: func(cmd *cobra.Command, _ []string) error {
			var err error
			if options.Buyer, err = pspsim.ParseBuyer(buyer); err != nil {
				return fmt.Errorf("--buyer: %w", err)
			}
			if options.Keys, err = pspsim.LoadOrCreateKeys(keysDir); err != nil {
				return err
			}
			if printEnv {
				variables := options.Keys.Environment("http://"+listen, options.NotifyURL)
				// The simulator does not need this URL, but the real Alipay does, so payonce doctor and payonce
				// verify require it.
				variables["PAYONCE_ALIPAY_NOTIFY_URL"] = options.NotifyURL + "/webhooks/alipay"
				return printExports(cmd.OutOrStdout(), variables)
			}
			options.Logger = slog.New(slog.NewJSONHandler(os.Stderr, nil))
			return serve(cmd.Context(), listen, pspsim.New(options))
		},
	}
	cmd.SetVersionTemplate("pspsim {{.Version}}\n")
	flags := cmd.Flags()
	flags.StringVar(&listen, "listen", fromEnvironment("PAYONCE_SIM_LISTEN", "127.0.0.1:9090"), "address of the simulator (PAYONCE_SIM_LISTEN)")
	flags.StringVar(&keysDir, "keys-dir", ".payonce/keys", "folder of the development keys, made on first start")
	flags.StringVar(&options.NotifyURL, "notify-url", "http://127.0.0.1:8080", "base address of the server that gets webhooks")
	flags.StringVar(&buyer, "buyer", string(pspsim.BuyerSoon), "how buyers behave: "+pspsim.BuyersHelp)
	flags.StringVar(&options.PublicURL, "public-url", "", "address at which browsers reach the payment pages (default: the one of the first request)")
	flags.StringVar(&options.StripeVersion, "stripe-version", "", "API version of Stripe's webhook endpoint (default: the account's)")
	flags.BoolVar(&printEnv, "print-env", false, "print shell commands that point payonce serve at this simulator, and exit")
	return cmd
}

func printExports(out io.Writer, variables map[string]string) error {
	for _, name := range slices.Sorted(maps.Keys(variables)) {
		if _, err := fmt.Fprintf(out, "export %s='%s'\n", name, strings.ReplaceAll(variables[name], "'", `'\''`)); err != nil {
			return err
		}
	}
	return nil
}

func fromEnvironment(name, otherwise string) string {
	if value := os.Getenv(name); value != "" {
		return value
	}
	return otherwise
}

func serve(ctx context.Context, address string, simulator *pspsim.Simulator) error {
	listener, err := (&net.ListenConfig{}).Listen(ctx, "tcp", address)
	if err != nil {
		return fmt.Errorf("listen: %w (choose another address with --listen)", err)
	}
	server := &http.Server{Handler: simulator.Handler(), ReadHeaderTimeout: 10 * time.Second}
	go func() {
		<-ctx.Done()
		simulator.Close()
		_ = server.Close()
	}()
	if err := server.Serve(listener); !errors.Is(err, http.ErrServerClosed) {
		return fmt.Errorf("serve: %w", err)
	}
	return nil
}
