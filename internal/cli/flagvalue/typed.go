// Package flagvalue parses and validates the values of command-line flags.
package flagvalue

import (
	"errors"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/payonce/payonce/internal/config/units"
)

// typedValue reads a duration, number or boolean as people type it. Its errors show a valid value.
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
	err := v.Value.Set(text)
	switch {
	case !errors.Is(err, strconv.ErrSyntax):
		return err
	case v.Type() == "bool":
		return errors.New("must be true or false")
	default:
		return errors.New("must be a whole number, such as 100")
	}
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
