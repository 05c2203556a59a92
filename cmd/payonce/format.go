package main

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
)

// aliasFlag annotates a flag that is another spelling of a command's own output flag.
const aliasFlag = "alias"

// addFormatAliases gives --format to each command that declares --json, and
// --json and --csv to each that declares --format.
func addFormatAliases(cmd *cobra.Command) {
	for _, child := range cmd.Commands() {
		addFormatAliases(child)
	}
	flags := cmd.Flags()
	switch {
	case flags.Lookup("format") != nil:
		for _, name := range []string{"json", "csv"} {
			flags.Bool(name, false, "same as --format "+name)
			flags.Lookup(name).Annotations = map[string][]string{aliasFlag: nil}
		}
	case flags.Lookup("json") != nil:
		flags.String("format", "text", strings.Join(listFormats(cmd), " or "))
		flags.Lookup("format").Annotations = map[string][]string{aliasFlag: nil}
	}
}

func listFormats(cmd *cobra.Command) []string {
	if cmd.Flags().Lookup("csv") != nil {
		return []string{"text", "json", "csv"}
	}
	return []string{"text", "json"}
}

// applyFormatAlias sets the command's own output flag from an alias on the command line.
func applyFormatAlias(cmd *cobra.Command) error {
	flags := cmd.Flags()
	given := slices.DeleteFunc([]string{"format", "json", "csv"}, func(name string) bool { return !flags.Changed(name) })
	if !slices.ContainsFunc(given, func(name string) bool {
		_, alias := flags.Lookup(name).Annotations[aliasFlag]
		return alias
	}) {
		return nil
	}
	if len(given) > 1 {
		return errors.New("use only one of --format, --json and --csv")
	}
	name, value := given[0], flags.Lookup(given[0]).Value.String()
	switch {
	case name != "format" && value == "false":
		return nil
	case name != "format":
		return flags.Set("format", name)
	case !slices.Contains(listFormats(cmd), value):
		return fmt.Errorf("--format must be %s", strings.Join(listFormats(cmd), " or "))
	case value == "text":
		return flags.Set("json", "false")
	default:
		return flags.Set(value, "true")
	}
}
