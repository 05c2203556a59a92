package cli

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/payonce/payonce/internal/cli/terminal"
)

// flagGroup is a heading in a server's help, with the names of the flags below it.
type flagGroup struct {
	title string
	names *regexp.Regexp
}

var flagGroups = []flagGroup{
	{"Database", regexp.MustCompile(`^(data|auto-migrate|batch-size|purge-|fresh|schema)`)},
	{"Network", regexp.MustCompile(`listen$|^(tls-|max-connections|stop-within|drain-delay)`)},
	{"Upstream", regexp.MustCompile(`^(upstream|routes)`)},
	{"Payment", regexp.MustCompile(`-ttl$|^(lease|provider-|checkout-|erase-|fees|number-|second-|merchants)`)},
	{"Webhook", regexp.MustCompile(`^outbox-`)},
	{"Console", regexp.MustCompile(`^console-`)},
	{"Other", regexp.MustCompile(``)},
}

// helpEntry matches the indentation of a line and the name that it explains, if any.
var helpEntry = regexp.MustCompile(`^ +(\S+ +)?`)

// fitHelp lays a command's help out for a terminal.
func fitHelp(cmd *cobra.Command, columns int) string {
	var paragraphs []string
	for paragraph := range strings.SplitSeq(cmp.Or(cmd.Long, cmd.Short), "\n\n") {
		isWide := slices.ContainsFunc(strings.Split(paragraph, "\n"),
			func(l string) bool { return terminal.MeasureText(l) > columns })
		if isWide && !strings.Contains(paragraph, "  ") { // prose, and not a list or an example
			paragraph = strings.ReplaceAll(paragraph, "\n", " ")
		}
		paragraphs = append(paragraphs, paragraph)
	}
	flags := "Flags:\n" + cmd.LocalFlags().FlagUsages()
	paragraphs = append(paragraphs, strings.Replace(cmd.UsageString(), flags, fitFlags(cmd.LocalFlags(), columns), 1))
	lines := strings.Split(strings.Join(paragraphs, "\n\n"), "\n")
	for i, line := range lines {
		entry := helpEntry.FindString(line)
		lines[i] = entry + terminal.WrapText(line[len(entry):], len(entry), columns)
	}
	return strings.Join(lines, "\n")
}

// fitFlags puts each flag's description below its name. The many flags of a server are grouped.
func fitFlags(flags *pflag.FlagSet, columns int) string {
	const indent = "      "
	isServer := flags.Lookup("listen") != nil
	sections := make([]string, len(flagGroups))
	flags.VisitAll(func(flag *pflag.Flag) {
		if flag.Hidden {
			return
		}
		var single pflag.FlagSet
		single.AddFlag(flag)
		name, usage, _ := strings.Cut(strings.TrimSpace(single.FlagUsages()), "   ")
		group := slices.IndexFunc(flagGroups, func(g flagGroup) bool { return !isServer || g.names.MatchString(flag.Name) })
		sections[group] += "  " + name + "\n" + indent + terminal.WrapText(usage, len(indent), columns) + "\n"
	})
	if !isServer {
		return "Flags:\n" + sections[0]
	}
	var titled []string
	for i, section := range sections {
		if section != "" {
			titled = append(titled, flagGroups[i].title+" flags:\n"+section)
		}
	}
	return strings.Join(titled, "\n")
}
