package cli

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/payonce/payonce/internal/demo"
)

func newDemo() *cobra.Command {
	var options demo.Options
	cmd := &cobra.Command{
		Use:   "demo",
		Short: "Compare a naive shop with the payment API, in a minute",
		Long: `Lets the same customers buy through the same faults from two programs: a naive
shop that makes a new order for each request, and the payment API. Both are
killed with -9 in the middle of a charge; the providers are simulated over their
real protocols. Then it counts what is in the providers' ledger, the database and
the customers' mailbox.

Exits with an error when the payment API charged anybody twice, or lost a
payment, or anything else came out wrong.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			var err error
			if options.Binary, err = os.Executable(); err != nil {
				return fmt.Errorf("find this program: %w", err)
			}
			options.Progress = cmd.ErrOrStderr()
			result, err := demo.Run(cmd.Context(), options)
			if err != nil {
				return err
			}
			err = printDemo(cmd, result)
			if len(result.Broken) > 0 {
				err = errors.Join(err, fmt.Errorf("the guarded side violated an invariant: %s", strings.Join(result.Broken, "; ")))
			}
			return err
		},
	}
	cmd.Flags().StringVar(&options.DatabaseURL, "database-url", "",
		"libpq URL of a PostgreSQL server on which the demo makes a database and drops it; empty: it starts one")
	markSecret(cmd.Flags(), "database-url")
	cmd.Flags().Uint64Var(&options.Seed, "seed", 1, "random seed for customers, providers and their order")
	addFormatFlags(cmd, formatJSON)
	return cmd
}

func printDemo(cmd *cobra.Command, result demo.Result) error {
	sides := []struct {
		Guarded bool `json:"guarded"`
		demo.Tally
	}{{false, result.Unguarded}, {true, result.Guarded}}
	return printDocument(cmd, result, sides, func(out io.Writer) error {
		_, err := fmt.Fprintln(out)
		return errors.Join(err, result.Table(out), result.Balance(out))
	})
}
