package cli

import (
	"github.com/spf13/cobra"

	"github.com/payonce/payonce/internal/guard/guardsql"
)

func newSQL() *cobra.Command {
	var options guardsql.Options
	cmd := &cobra.Command{
		Use:   "sql",
		Short: "Print the guard's SQL functions, to install them without the server",
		Long: `Prints the guard's schema, tables, functions and grants, for services in any
language that call the SQL functions themselves:

  payonce sql | psql -q -v ON_ERROR_STOP=1 mydb

Installing it again is harmless and brings an older guard up to this version. Give it
the same flags each time.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return guardsql.Print(cmd.OutOrStdout(), options) },
	}
	cmd.Flags().StringVar(&options.Role, "role", "", "grant privileges to this role instead of payonce_app")
	cmd.Flags().StringVar(&options.Schema, "schema", "", "install into this schema instead of guard, such as where that name is taken")
	cmd.Flags().BoolVar(&options.NoTransaction, "no-transaction", false, "leave out BEGIN and COMMIT, for use in a migration of your own")
	return cmd
}
