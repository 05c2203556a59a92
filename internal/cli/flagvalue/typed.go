// Package flagvalue parses and validates the values of command-line flags.
package flagvalue

import (
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/payonce/payonce/internal/config/units"
)

// typedValue reads a duration, number or boolean as people type it.
type typedValue struct{ pflag.Value }

func (v typedValue) Set(text string) error {
	text = strings.TrimSpace(text)
	if v.Type() == "duration" {
		duration, err := units.ParseDuration(text)
		if err != nil {
			return err
		}
		text = duration.String()
	}
	return v.Value.Set(text)
}

// AcceptTyped applies typedValue to the flags of a command and of its subcommands.
func AcceptTyped(cmd *cobra.Command) {
	cmd.Flags().VisitAll(func(flag *pflag.Flag) {
		switch flag.Value.Type() {
		case "duration", "bool", "int", "int64":
			flag.Value = typedValue{flag.Value}
			if flag.DefValue == "0s" {
				flag.DefValue = "0" // which the help omits
			}
		}
	})
	for _, below := range cmd.Commands() {
		AcceptTyped(below)
	}
}
