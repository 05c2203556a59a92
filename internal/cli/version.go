package cli

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/payonce/payonce/internal/version"
	"github.com/payonce/payonce/migrations"
)

func newVersion() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "version",
		Short: "Print the version, the commit it was built from, and the schema it needs",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			this := version.Get()
			return printRecords(cmd, []struct {
				version.Info
				Schema int32 `json:"schema"`
			}{{this, migrations.Newest}}, printLine(fmt.Sprintf("payonce %s\nschema version %d", this, migrations.Newest)))
		},
	}
	addFormatFlags(cmd, formatJSON)
	return cmd
}
