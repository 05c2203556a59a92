package cli

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/payonce/payonce/internal/csvexport"
)

// The output formats. The last two are also the names of their flags.
const (
	formatText = "text"
	formatJSON = "json"
	formatCSV  = "csv"
)

// aliasFlag is the key in flag.Annotations that marks the flags --format, --json and --csv. The annotation names the
// environment variable that can set the flag, such as PAYONCE_JSON. It is empty if no variable can.
const aliasFlag = "alias"

var formatFlags = []string{"format", formatJSON, formatCSV}

// addFormatFlags adds --format, --json and --csv. Only the flags named in withVariable can also be set by an
// environment variable. If every command read PAYONCE_JSON, an existing script that exports it for one command would
// get JSON from the others too, where it expects text.
func addFormatFlags(cmd *cobra.Command, withVariable ...string) {
	flags := cmd.Flags()
	flags.String("format", formatText, "output format: text, json or csv")
	flags.Bool(formatJSON, false, "same as --format json")
	flags.Bool(formatCSV, false, "same as --format csv")
	for _, name := range formatFlags {
		flag := flags.Lookup(name)
		flag.Annotations = map[string][]string{aliasFlag: nil}
		if slices.Contains(withVariable, name) {
			flag.Annotations[aliasFlag] = []string{variable(flag)}
		}
	}
}

// resolveFormat determines the output format and stores it in the --format flag. The command line
// overrides the environment.
func resolveFormat(cmd *cobra.Command) error {
	flags := cmd.Flags()
	if flags.Lookup("format") == nil {
		return nil
	}
	if len(listChosenFormats(cmd)) == 0 {
		for _, name := range formatFlags {
			for _, key := range flags.Lookup(name).Annotations[aliasFlag] {
				if value, ok := os.LookupEnv(key); ok && !flags.Changed(name) {
					if err := flags.Set(name, strings.TrimSpace(value)); err != nil {
						return fmt.Errorf("%s: %w", key, err)
					}
				}
			}
		}
	}
	switch chosen := listChosenFormats(cmd); {
	case len(chosen) == 0:
		return nil
	case len(chosen) > 1:
		return errors.New("use only one of --format, --json and --csv")
	case !slices.Contains([]string{formatText, formatJSON, formatCSV}, chosen[0]):
		return fmt.Errorf("--format is %q; it may be text, json or csv", chosen[0])
	default:
		return flags.Set("format", chosen[0])
	}
}

func listChosenFormats(cmd *cobra.Command) (chosen []string) {
	if cmd.Flags().Changed("format") {
		chosen = append(chosen, getFormat(cmd))
	}
	for _, name := range []string{formatJSON, formatCSV} {
		if cmd.Flag(name).Value.String() == "true" {
			chosen = append(chosen, name)
		}
	}
	return slices.Compact(chosen)
}

// getFormat returns the chosen output format. A command without --format prints text.
func getFormat(cmd *cobra.Command) string {
	format, _ := cmd.Flags().GetString("format")
	return cmp.Or(format, formatText)
}

// printRecords prints one JSON object or CSV row per record. For the text format, it calls the given function.
func printRecords[T any](cmd *cobra.Command, records []T, text func(io.Writer) error) error {
	switch out := cmd.OutOrStdout(); getFormat(cmd) {
	case formatJSON:
		return printJSON(out, "", records...)
	case formatCSV:
		return csvexport.WriteRecords(out, records)
	default:
		return text(out)
	}
}

// printDocument prints a nested result. JSON shows the whole document, CSV shows only the rows, and the given function
// prints the text format.
func printDocument[T any](cmd *cobra.Command, document any, rows []T, text func(io.Writer) error) error {
	if getFormat(cmd) == formatJSON {
		return printJSON(cmd.OutOrStdout(), "  ", document)
	}
	return printRecords(cmd, rows, text)
}

// printResult prints one record as JSON or CSV. For the text format, it prints the message.
func printResult[T any](cmd *cobra.Command, result T, message string) error {
	return printDocument(cmd, result, []T{result}, printLine(message))
}

func printLine(message string) func(io.Writer) error {
	return func(out io.Writer) error {
		_, err := fmt.Fprintln(out, message)
		return err
	}
}

// printRejection reports that nothing was changed and exits with exitRefused. The text format shows
// the reason, and JSON and CSV show the result.
func printRejection[T any](cmd *cobra.Command, result T, reason string) error {
	if getFormat(cmd) == formatText {
		return exitError{exitRefused, fmt.Errorf("nothing was changed: %s", reason)}
	}
	if err := printResult(cmd, result, reason); err != nil {
		return err
	}
	return exitError{code: exitRefused}
}

func printJSON[T any](out io.Writer, indent string, values ...T) error {
	encoder := json.NewEncoder(out)
	encoder.SetIndent("", indent)
	encoder.SetEscapeHTML(false)
	for _, value := range values {
		if err := encoder.Encode(value); err != nil {
			return fmt.Errorf("print: %w", err)
		}
	}
	return nil
}
