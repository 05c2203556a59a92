package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/payonce/payonce/internal/api"
	"github.com/payonce/payonce/internal/cli/flagvalue"
	"github.com/payonce/payonce/internal/cli/terminal"
	"github.com/payonce/payonce/internal/config/textfile"
	"github.com/payonce/payonce/internal/database/postgres"
	"github.com/payonce/payonce/internal/guard"
	"github.com/payonce/payonce/internal/payments"
	"github.com/payonce/payonce/internal/payments/reconciler"
)

func newReconcile() *cobra.Command {
	var s settings
	cmd := &cobra.Command{
		Use:   "reconcile",
		Short: "Run the reconciler once: query, close and refund what is due",
		Long: `Runs one round of the reconciler. It queries every unresolved charge and refund
that is due and records the result. It can move money: it sends queued refunds,
and closes or cancels payments that have expired or were replaced. It never
charges a buyer. serve does the same continuously; both may run at once. It follows
the policy of the server that started last, such as its --second-payment.
It also asks the providers about disputes whose webhooks were missed, and exits
with 1 if it could not read them all.

The providers are configured by the environment and --merchants, as for serve. Beside ` + "`payonce dev`" + `
they are its simulated ones.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			service, done, err := s.service(cmd.Context(), func(policy *payments.Policy) {
				if cmd.Flags().Changed("second-payment") {
					policy.AutoRefund = s.config.AutoRefund
				}
			})
			if err != nil {
				return err
			}
			defer done()
			round := reconciler.New(service, nil, api.Stored, newWarningLog())
			found, err := round.Once(cmd.Context())
			disputes, unchecked := service.CheckDisputes(cmd.Context(), 0)
			if unchecked != nil {
				err = errors.Join(err, fmt.Errorf("the dispute check is incomplete: %w", unchecked))
			}
			return errors.Join(printInquiries(cmd, found, disputes, err == nil), err, service.CheckWorkers())
		},
	}
	s.databaseFlags(cmd.Flags())
	s.merchantsFlag(cmd.Flags())
	cmd.Flags().Var(flagvalue.SecondPayment{Refund: &s.config.AutoRefund}, "second-payment",
		"the same as for payonce serve; without it, the policy of the servers")
	cmd.Flags().Lookup("second-payment").DefValue = ""
	addFormatFlags(cmd, formatJSON)
	return cmd
}

// service builds a payments.Service with the same providers and policy as serve.
func (s *settings) service(ctx context.Context, adjustments ...func(*payments.Policy)) (service *payments.Service, done func(), err error) {
	url, err := s.findDatabase(ctx)
	if err != nil {
		return nil, nil, err
	}
	set, err := s.loadMerchants(url)
	if err != nil {
		return nil, nil, err
	}
	pool, err := postgres.Open(ctx, url, append(guard.Statements(), payments.Statements()...)...)
	if err != nil {
		return nil, nil, err
	}
	adjustments = append(adjustments, s.applyPrefix)
	if service, err = payments.NewForCommand(ctx, pool, set[""].Providers, newWarningLog(), adjustments...); err == nil {
		_, err = set.CheckAccountIDs(ctx, pool)
	}
	if err != nil {
		pool.Close()
		return nil, nil, err
	}
	service.SetMerchants(set.Accounts())
	return service, pool.Close, nil
}

// prefixFlag adds --number-prefix, which overrides the prefix that the servers have recorded in the database.
func (s *settings) prefixFlag(flags *pflag.FlagSet) {
	flags.StringVar(&s.config.NumberPrefix, "number-prefix", "", "the same as for payonce serve; empty: the prefix that the servers use")
}

func (s *settings) applyPrefix(policy *payments.Policy) {
	policy.NumberPrefix = choosePrefix(s.config.NumberPrefix, policy.NumberPrefix)
}

// newWarningLog returns a logger for commands, which prints only warnings and errors.
func newWarningLog() *slog.Logger {
	return slog.New(slog.NewJSONHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelWarn}))
}

// simulated is the content of keys/simulator.json, which `payonce dev` writes. Other commands on the same database
// read it, so that they use the same simulated providers.
type simulated struct {
	DatabaseURL string                       `json:"database_url"`
	Providers   map[string]string            `json:"providers"`
	Merchants   map[string]map[string]string `json:"merchants,omitempty"`
}

func (s *settings) simulatedFile() string { return filepath.Join(s.dataDir, "keys", "simulator.json") }

// readSimulated reports whether payonce dev serves this database, and with which providers.
func (s *settings) readSimulated(databaseURL string) (dev simulated, ok bool) {
	content, err := textfile.Read(s.simulatedFile())
	ok = err == nil && json.Unmarshal(content, &dev) == nil && dev.DatabaseURL == databaseURL
	return dev, ok
}

// inquiryLine is the output row for one charge or refund.
type inquiryLine struct {
	Merchant string          `json:"merchant"`
	OrderID  string          `json:"order_id"`
	ID       string          `json:"id"`
	Provider string          `json:"provider"`
	Status   payments.Status `json:"status"`
	Key      guard.Outcome   `json:"key,omitempty"`
}

func lineOf(inquiry payments.Inquiry) inquiryLine {
	m := inquiry.Movement
	return inquiryLine{Merchant: m.Merchant, OrderID: m.OrderID, ID: m.ID, Provider: m.Provider, Status: m.Status, Key: inquiry.Outcome}
}

func printInquiries(cmd *cobra.Command, found []payments.Inquiry, disputes int, isComplete bool) error {
	var lines []inquiryLine
	var rows [][]string
	for _, inquiry := range found {
		l := lineOf(inquiry)
		if inquiry.Inconclusive {
			cmd.PrintErrf("Warning: %s gave no result for %s, so its status may be out of date. Do not repeat it yet.\n",
				l.Provider, terminal.Sanitize(l.ID))
		}
		lines, rows = append(lines, l), append(rows, []string{l.OrderID, l.ID, l.Provider, string(l.Status), string(l.Key), l.Merchant})
	}
	summary := "nothing is due"
	if !isComplete {
		summary = "the round is incomplete"
	}
	if disputes > 0 {
		summary = fmt.Sprintf("refund and dispute events recorded: %d", disputes)
	}
	if len(lines) == 0 {
		return printRecords(cmd, lines, printLine(summary))
	}
	return printRecords(cmd, lines, func(out io.Writer) error {
		if disputes > 0 {
			cmd.PrintErrln(summary) // a script that reads the table gets only rows
		}
		return terminal.PrintTable(out, terminal.NewPainter(out), "ORDER\tCHARGE OR REFUND\tPROVIDER\tSTATUS\tKEY\tMERCHANT",
			rows)
	})
}
