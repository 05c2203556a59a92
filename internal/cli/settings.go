package cli

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/payonce/payonce/internal/cli/flagvalue"
	"github.com/payonce/payonce/internal/config/secret"
	"github.com/payonce/payonce/internal/httpserver"
	"github.com/payonce/payonce/internal/server"
)

// settings are what the commands share; each command takes the flags it needs.
type settings struct {
	databaseURL   string
	dataDir       string
	autoMigrate   bool
	fresh         bool
	listen        string
	probeListen   string
	tlsCert       string
	tlsKey        string
	simListen     string
	outboxURL     string
	outboxSecret  string
	console       consoleSettings
	merchantsFile string
	config        server.Config
	// isGiven reports whether the command line or the environment has set one of a server's flags.
	isGiven func(flag string) bool
}

// databaseFlags are for a command that can also use the database of a running payonce dev.
func (s *settings) databaseFlags(flags *pflag.FlagSet) {
	s.databaseURLFlag(flags)
	s.dataDirFlag(flags)
}

func (s *settings) databaseURLFlag(flags *pflag.FlagSet) {
	flags.StringVar(&s.databaseURL, "database-url", "", "libpq URL of the database")
	markSecret(flags, "database-url")
}

func (s *settings) dataDirFlag(flags *pflag.FlagSet) {
	flags.StringVar(&s.dataDir, "data-dir", ".payonce",
		"folder of payonce dev's keys, and of its private database, which is used if there is no --database-url")
}

// listenerFlags adds the flags that serve and proxy share.
func (s *settings) listenerFlags(flags *pflag.FlagSet) {
	flags.StringVar(&s.listen, "listen", "127.0.0.1:8080", "address to serve on")
	s.probeFlag(flags)
	s.config = server.DefaultConfig()
	c := &s.config
	flags.IntVar(&c.MaxConnections, "max-connections", c.MaxConnections, "maximum number of open connections; 0: no limit")
	flags.Var((*flagvalue.BatchSize)(&c.BatchSize), "batch-size",
		"how many concurrent database calls may share a transaction; 1 turns batching off")
	flags.BoolVar(&s.autoMigrate, "auto-migrate", false, "apply pending migrations at start")
	flags.DurationVar(&c.PurgeEvery, "purge-every", c.PurgeEvery, "how often expired keys are purged where pg_cron does not; 0: never")
	flags.DurationVar(&c.StopWithin, "stop-within", c.StopWithin, "timeout for running requests after SIGTERM; then they are left in doubt")
	flags.DurationVar(&c.DrainDelay, "drain-delay", c.DrainDelay, "how long to fail /readyz but keep serving after SIGTERM, for load balancers to notice")
}

// tlsFlags are for servers that may terminate TLS themselves.
func (s *settings) tlsFlags(flags *pflag.FlagSet) {
	flags.StringVar(&s.tlsCert, "tls-cert", "", "PEM file with the TLS certificate chain; reloaded when it changes")
	flags.StringVar(&s.tlsKey, "tls-key", "", "PEM file with the private key of --tls-cert")
}

func (s *settings) openListener(ctx context.Context, log *slog.Logger) (net.Listener, error) {
	opened, err := httpserver.Listen(ctx, httpserver.ListenOptions{
		Address: s.listen, CertFile: s.tlsCert, KeyFile: s.tlsKey, MaxConnections: s.config.MaxConnections, Log: log,
	})
	if _, ok := errors.AsType[*net.OpError](err); ok {
		return nil, fmt.Errorf("%w (choose another address with --listen or PAYONCE_LISTEN)", err)
	}
	if err != nil {
		return nil, fmt.Errorf("%w (--tls-cert, --tls-key)", err)
	}
	return opened, nil
}

func (s *settings) serverFlags(flags *pflag.FlagSet) {
	s.isGiven = flags.Changed
	s.databaseURLFlag(flags)
	s.listenerFlags(flags)
	s.consoleFlags(flags)
	s.merchantsFlag(flags)
	c := &s.config
	flags.DurationVar(&c.Lease, "lease", c.Lease, "how long a server may work on a request before another one may take it over")
	flags.DurationVar(&c.TTL, "key-ttl", c.TTL, "how long a retry with the same key gets the stored response")
	flags.DurationVar(&c.EventTTL, "event-ttl", c.EventTTL, "how long a provider's webhook is remembered, so that it counts once")
	flags.DurationVar(&c.Deadline, "provider-deadline", c.Deadline,
		"how long all calls to a provider may take for one charge; at least 10s less than --lease")
	flags.DurationVar(&c.Checkout, "checkout-time", c.Checkout,
		"how long a buyer has to pay; then the order closes and its stock is free again; at least 10m, 0: no limit")
	flags.DurationVar(&c.EraseAfter, "erase-after", 0,
		"erase an order's metadata and subject this long after its last charge or refund, such as 4320h; at least 24h, 0: never")
	flags.StringVar(&c.Fees, "fees", "", feesUsage)
	flags.StringVar(&c.NumberPrefix, "number-prefix", "",
		"up to 10 letters and digits that begin every merchant reference, or none if order IDs are unique on the "+
			"provider account; a new database with Alipay, WeChat Pay or 2C2P needs it")
	flags.Var(flagvalue.SecondPayment{Refund: &c.AutoRefund}, "second-payment",
		"when a buyer pays an order that is already paid or closed: case (manual review) or refund (automatic refund)")
	flags.StringVar(&s.outboxURL, "outbox-url", "", "URL of your shop that receives webhooks about paid orders, refunds and cases; empty: they wait in the database")
	flags.StringVar(&s.outboxSecret, "outbox-secret", "",
		"whsec_… secret that signs these webhooks, required with --outbox-url; "+
			"give the new and the old one, separated by a space, while you replace it")
	markSecret(flags, "outbox-url", "outbox-secret")
}

// secretFlag marks a flag that may hold a secret. Its value can also come from a file, such as the one that
// PAYONCE_DATABASE_URL_FILE names.
const secretFlag = "payonce_secret"

// markSecret marks flags as secret. Each can then be read from a file.
func markSecret(flags *pflag.FlagSet, names ...string) {
	for _, name := range names {
		flag := flags.Lookup(name)
		flag.Usage += " (or in a file: " + variable(flag) + secret.FileSuffix + ")"
		_ = flags.SetAnnotation(name, secretFlag, []string{"true"})
	}
}

// variable is the name of a flag in the environment: PAYONCE_DATA_DIR for --data-dir.
func variable(flag *pflag.Flag) string {
	return "PAYONCE_" + strings.ToUpper(strings.ReplaceAll(flag.Name, "-", "_"))
}

// fromEnvironment sets each flag that was not given from the environment.
func fromEnvironment(cmd *cobra.Command) error {
	var failed error
	cmd.Flags().VisitAll(func(flag *pflag.Flag) {
		// Skip the output format flags, which resolveFormat handles: PAYONCE_FORMAT must not affect
		// commands that have always ignored it.
		if _, alias := flag.Annotations[aliasFlag]; alias || flag.Changed || failed != nil {
			return
		}
		value, ok := os.LookupEnv(variable(flag))
		if flag.Annotations[secretFlag] != nil {
			var given bool
			value, given, failed = secret.Read(os.Getenv, variable(flag))
			ok = ok || given
		}
		if !ok || failed != nil {
			return
		}
		if err := cmd.Flags().Set(flag.Name, strings.TrimSpace(value)); err != nil {
			failed = fmt.Errorf("%s: %w", variable(flag), err)
		}
	})
	return failed
}
