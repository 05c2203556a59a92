package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/payonce/payonce/internal/cli/terminal"
	"github.com/payonce/payonce/internal/httpserver"
	"github.com/payonce/payonce/internal/money"
	"github.com/payonce/payonce/internal/operator"
	"github.com/payonce/payonce/internal/operator/orderlist"
	"github.com/payonce/payonce/internal/payments"
	"github.com/payonce/payonce/internal/reconciliation"
	"github.com/payonce/payonce/internal/statements"
)

// importColumns begin with the two that hold IDs.
var importColumns = []string{"order_id", "number", "provider", "amount", "currency", "status", "refunds"}

func newOrdersImport() *cobra.Command {
	var s settings
	var merchant string
	cmd := &cobra.Command{
		Use:   "import FILE",
		Short: "Import the charges that another system made",
		Long: `Asks the providers about each charge in a CSV file, and stores it. The file's
columns are in docs/moving-in.md. You can stop the command and run it again.
Connect as the owner of the schemas, with the provider settings of serve.

Exit code: 0 imported, 1 failed, 2 the listed rows were not imported.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return s.importCharges(cmd, merchant, args[0])
		},
	}
	s.databaseFlags(cmd.Flags())
	s.merchantsFlag(cmd.Flags())
	cmd.Flags().StringVar(&merchant, "merchant", "", "the merchant of the charges, if there are several")
	return cmd
}

// importCharges reads the file twice, so that a damaged one is refused before anything is stored.
func (s *settings) importCharges(cmd *cobra.Command, merchant, name string) error {
	ctx := cmd.Context()
	file, size, err := openStatement(name)
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }()
	total, err := checkCharges(cmd, io.NewSectionReader(file, 0, size))
	if err != nil {
		return explainFileError(name, err)
	}
	err = s.withDesk(ctx, func(desk *operator.Desk) error { return chooseMerchant(ctx, desk, &merchant) })
	if err = cmp.Or(err, s.rejectUnlisted(merchant)); err != nil {
		return err
	}
	service, done, err := s.service(ctx)
	if err != nil {
		return err
	}
	defer done()
	read, imported := 0, 0
	err = statements.ReadTable(file, importColumns, func(line int, cells []string) error {
		if read++; read%100 == 0 {
			cmd.PrintErrf("Importing row %d of %d.\n", read, total)
		}
		if err := importRow(ctx, service, merchant, cells); err == nil {
			imported++
		} else if ctx.Err() == nil { // A row that was interrupted has not failed.
			failure := terminal.Sanitize(fmt.Sprintf("line %d, order %.70s: %v", line, cells[0], err))
			return printLine(failure)(cmd.OutOrStdout())
		}
		return ctx.Err()
	})
	summary := printLine(fmt.Sprintf("Imported %d of %s.", imported, formatCount(total, "row")))
	if err = cmp.Or(err, summary(cmd.OutOrStdout())); err == nil {
		err = s.withBooks(ctx, "", func(books *reconciliation.Books) error { return books.Review(ctx) })
	}
	if err == nil && imported < total {
		return exitError{code: exitFound}
	}
	return err
}

// checkCharges counts a file's rows, and returns an error if a spreadsheet has rounded their IDs.
func checkCharges(cmd *cobra.Command, file io.Reader) (rows int, err error) {
	var orders, numbers orderlist.Rounding
	err = statements.ReadTable(file, importColumns, func(_ int, cells []string) error {
		rows++
		return cmp.Or(orders.Add(cells[0]), numbers.Add(cells[1]))
	})
	orderWarnings, errOrders := orders.Check()
	numberWarnings, errNumbers := numbers.Check()
	for _, warning := range append(orderWarnings, numberWarnings...) {
		cmd.PrintErrln("Warning: " + warning + ".")
	}
	return rows, cmp.Or(err, errOrders, errNumbers)
}

func importRow(ctx context.Context, service *payments.Service, merchant string, cells []string) error {
	request := payments.ImportRequest{
		Merchant: merchant, OrderID: cells[0], Number: cells[1], Provider: strings.ToLower(cells[2]),
		Status: strings.ToLower(cells[5]), Refunds: strings.Fields(cells[6]),
	}
	amount, err := strconv.ParseUint(cells[3], 10, 53)
	request.Money = money.Money{Amount: int64(amount), Currency: strings.ToUpper(cells[4])}
	if !httpserver.IsID(request.OrderID) || !httpserver.IsID(request.Number) {
		return errors.New("order_id and number must each have 1 to 64 printable ASCII characters")
	} else if err != nil || amount == 0 {
		return fmt.Errorf("amount %.30q must be minor units, in digits only: 10.00 CNY is 1000", cells[3])
	} else if _, err := money.Exponent(request.Money.Currency); err != nil {
		return err
	}
	for pause := time.Second; ; pause *= 2 { // A failed query may mean that a rate limit is reached.
		err := service.ImportCharge(ctx, request)
		silent, ok := errors.AsType[payments.NoReportError](err)
		if !ok || pause > 2*time.Second {
			return err
		}
		select {
		case <-time.After(max(pause, silent.RetryAfter)):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}
