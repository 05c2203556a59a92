package cli

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/boombuler/barcode/qr"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/spf13/cobra"

	"github.com/payonce/payonce/internal/cli/terminal"
	"github.com/payonce/payonce/internal/money"
	"github.com/payonce/payonce/internal/verify"
)

func newVerify() *cobra.Command {
	var s settings
	var options verify.Options
	var yes bool
	var reportFile string
	cmd := &cobra.Command{
		Use:   "verify PROVIDER",
		Short: "Test a provider account with one real payment and its refund",
		Long: `Makes one small payment through the running server, waits for the provider's
webhook, refunds the payment, and tries the provider's other calls. It prints one
line per step, and says what to change if one fails. Unless the settings are a
sandbox's, it asks before it charges. A run also refunds what earlier ones left.

It needs the server's provider settings and an API key of the merchant that may
refund. Connect as the owner of the schemas. Your shop gets the events of its
orders, marked with metadata.payonce_verify. See docs/psp/verify.md.

Exit code: 0 every step passed or does not apply, 1 the command could not run or was
interrupted, 2 a step failed, 3 none failed but one was not checked.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			options.Provider = args[0]
			if reportFile != "" {
				// Check the report's path before any payment is made, so that a wrong path does not force a
				// second run and a second payment.
				if err := checkWritable(reportFile); err != nil {
					return fmt.Errorf("--report: %w", err)
				}
			}
			report, err := s.verify(cmd, options, yes)
			if err == nil {
				_, _ = fmt.Fprintf(cmd.OutOrStdout(), "\n%s\n", report.Summarize())
			}
			if reportFile != "" && len(report.Steps) > 0 {
				err = errors.Join(err, writeVerifyReport(reportFile, report))
			}
			switch {
			case err != nil:
				return err
			case report.Has(verify.Failed):
				return exitError{code: exitFound}
			case report.Has(verify.NotChecked):
				return exitError{code: exitIncomplete}
			}
			return nil
		},
	}
	flags := cmd.Flags()
	s.databaseFlags(flags)
	s.merchantsFlag(flags)
	flags.StringVar(&options.URL, "url", "http://127.0.0.1:8080", "address of the running server")
	flags.StringVar(&options.APIKey, "api-key", "", "API key of the merchant whose account is tested")
	flags.StringVar(&options.Method, "method", "", "payment method with a QR code or link, such as page at Alipay, or WeChat Pay's codepay; empty: the most convenient one")
	flags.Int64Var(&options.Amount, "amount", 0, "amount in minor units; 0: 1 at Alipay and WeChat Pay, otherwise 100")
	flags.StringVar(&options.Currency, "currency", "", "currency code; needed for 2C2P")
	flags.DurationVar(&options.PaymentTimeout, "payment-timeout", 10*time.Minute, "how long to wait for you to pay")
	flags.DurationVar(&options.WebhookTimeout, "webhook-timeout", time.Minute, "how long to wait for each webhook")
	flags.StringVar(&reportFile, "report", "", "also write the steps to this JSON file, without secrets or personal data")
	flags.BoolVar(&yes, "yes", false, "do not ask before real money moves")
	markSecret(flags, "api-key", "url")
	return cmd
}

// verify fills in the options with the database, the provider accounts and the terminal prompts, and calls verify.Run.
func (s *settings) verify(cmd *cobra.Command, options verify.Options, yes bool) (report verify.Report, err error) {
	ctx, out := cmd.Context(), cmd.OutOrStdout()
	if err := options.Validate(); err != nil {
		return report, err
	}
	if s.databaseURL, err = s.findDatabase(ctx); err != nil {
		return report, err
	}
	set, err := s.loadMerchants(s.databaseURL)
	if err != nil {
		return report, err
	}
	_, simulated := s.readSimulated(s.databaseURL)
	options.Accounts = set.Providers()
	options.OnStep = func(step verify.Step) { printStep(out, step) }
	options.ShowPayment = func(link string, isQRCode bool) { printPayment(out, link, isQRCode) }
	// All prompts share one buffered reader. With a reader each, an earlier prompt could buffer the line that
	// was meant for a later one.
	in := bufio.NewReader(cmd.InOrStdin())
	options.ReadPaymentCode = func(ctx context.Context, purpose string) string {
		return awaitAnswer(ctx, func() string {
			_, _ = fmt.Fprintf(out, "\nScan or type a fresh payment code %s. Then enter the password if the phone asks for it: ", purpose)
			line, _ := in.ReadString('\n')
			_, _ = fmt.Fprintln(out)
			return strings.Join(strings.Fields(line), "")
		})
	}
	options.Confirm = func(ctx context.Context, amount money.Money) bool {
		if yes || simulated {
			return true
		}
		question := fmt.Sprintf("These are not a sandbox's settings. You will pay %s of real money, which is then refunded.\n"+
			"The provider may keep its fee, and your shop gets the order's events. Type yes to continue: ", amount)
		return awaitAnswer(ctx, func() bool { return confirmed(out, in, question) })
	}
	err = s.withPool(ctx, func(pool *pgxpool.Pool) (err error) {
		options.DB = pool
		report, err = verify.Run(ctx, options)
		return err
	})
	return report, err
}

// awaitAnswer returns the result of the given function, or the zero value if ctx ends first. It runs the function in a
// goroutine, because Ctrl-C does not interrupt a read from the terminal.
func awaitAnswer[T any](ctx context.Context, ask func() T) (answer T) {
	answered := make(chan T, 1)
	go func() { answered <- ask() }()
	select {
	case answer = <-answered:
	case <-ctx.Done():
	}
	return answer
}

func printStep(out io.Writer, step verify.Step) {
	colours := map[verify.Status]terminal.Colour{
		verify.Passed:        terminal.Green,
		verify.Failed:        terminal.Red,
		verify.NotChecked:    terminal.Yellow,
		verify.NotApplicable: terminal.Plain,
	}
	_, _ = fmt.Fprintf(out, "%s  %-17s  %s\n",
		terminal.NewPainter(out).Paint(colours[step.Status], fmt.Sprintf("%-14s", step.Status)), step.Name, step.Summary)
	for _, problem := range step.Problems {
		for _, line := range [][2]string{{"what", problem.Detail}, {"provider code", problem.Code}, {"request ID", problem.RequestID}, {"do", problem.Do}} {
			if line[1] != "" {
				_, _ = fmt.Fprintf(out, "%16s  %s\n", line[0]+":", terminal.Sanitize(strings.ReplaceAll(line[1], "\n", " ")))
			}
		}
	}
}

func printPayment(out io.Writer, link string, isQRCode bool) {
	if !isQRCode {
		_, _ = fmt.Fprintf(out, "\nOpen this link and pay:\n%s\n\n", terminal.Sanitize(link))
		return
	}
	_, _ = fmt.Fprintf(out, "\nScan this code and pay:\n%s%s\n\n",
		drawQRCode(link, terminal.NewPainter(out)), terminal.Sanitize(link))
}

// drawQRCode draws a QR code with block characters, two rows of squares per line of text. The characters form the
// light squares, so the background must be dark. If colours are on, drawQRCode makes the background black.
func drawQRCode(content string, p terminal.Painter) string {
	code, err := qr.Encode(content, qr.M, qr.Auto)
	if err != nil {
		return "" // too long for a QR code; the link is printed anyway
	}
	const margin = 4
	size := code.Bounds().Dx()
	dark := func(x, y int) int {
		if x < 0 || y < 0 || x >= size || y >= size {
			return 0
		}
		if red, _, _, _ := code.At(x, y).RGBA(); red != 0 {
			return 0
		}
		return 1
	}
	blocks := []rune("█▀▄ ")
	var picture strings.Builder
	for y := -margin; y < size+margin; y += 2 {
		var line strings.Builder
		for x := -margin; x < size+margin; x++ {
			line.WriteRune(blocks[2*dark(x, y)+dark(x, y+1)])
		}
		if p {
			picture.WriteString("\x1b[97;40m" + line.String() + "\x1b[0m\n")
		} else {
			picture.WriteString(line.String() + "\n")
		}
	}
	return picture.String()
}

// checkWritable checks that a file can be written at path. It leaves an existing file unchanged, and leaves no
// new file behind.
func checkWritable(path string) error {
	file, err := os.OpenFile(filepath.Clean(path), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err == nil {
		return errors.Join(file.Close(), os.Remove(filepath.Clean(path)))
	}
	if !errors.Is(err, os.ErrExist) {
		return err
	}
	if file, err = os.OpenFile(filepath.Clean(path), os.O_WRONLY, 0); err != nil {
		return err
	}
	return file.Close()
}

func writeVerifyReport(path string, report verify.Report) error {
	var content strings.Builder
	err := printJSON(&content, "  ", report)
	if err == nil {
		err = os.WriteFile(path, []byte(content.String()), 0o600)
	}
	if err != nil {
		return fmt.Errorf("--report: %w", err)
	}
	return nil
}
