package main

import (
	"embed"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"text/template"

	"github.com/spf13/cobra"
)

const (
	resultsFolder = "bench/results"
	documentFile  = "docs/benchmarks.md"
	detailsFile   = "bench/DETAILS.md"
)

// passages maps each page that has a generated passage to the name in the passage's opening comment. The passage's
// template has the page's path as its name.
var passages = map[string]string{"README.md": "latency", "README.zh-CN.md": "latency", "docs/operations.md": "sizing"}

//go:embed *.tmpl
var templateFiles embed.FS

var pageTemplates = template.Must(template.New("").Funcs(template.FuncMap{
	"ms": formatMillis, "cpu": formatCPU, "value": formatValue, "figure": formatFigure, "scaled": formatScaled,
	"list":       func(items ...any) []any { return items },
	"paces":      func() []pace { return paces },
	"paced":      func() pace { return paced },
	"backToBack": func() pace { return backToBack },
	"ways":       func() []setup { return ways },
	"setups":     func() []setup { return slices.Concat(ways, listPackages()) },
	"timed":      func() []setup { return slices.Concat([]setup{setupSQL}, ways, listPackages()) },
	"frameworks": func() []framework { return frameworks },
	"usages":     func() []usage { return usages },
	"packages":   listPackages, "duels": listDuels,
}).ParseFS(templateFiles, "*.tmpl"))

func newRender() *cobra.Command {
	return &cobra.Command{
		Use:   "render",
		Short: "Write " + documentFile + ", " + detailsFile + " and other pages' figures from the stored runs",
		Args:  cobra.NoArgs,
		RunE:  func(*cobra.Command, []string) error { return render() },
	}
}

func newTables() *cobra.Command {
	return &cobra.Command{
		Use:   "tables [FOLDER]",
		Short: "Print every figure of a run (default: those in " + resultsFolder + ")",
		Args:  cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			all, err := readRuns(append(args, resultsFolder)[0])
			if err != nil {
				return err
			}
			return pageTemplates.ExecuteTemplate(cmd.OutOrStdout(), "result.md.tmpl", all)
		},
	}
}

// render writes the pages of the stored runs.
func render() error {
	all, err := readRuns(resultsFolder)
	if err != nil {
		return err
	}
	files, err := renderFiles(all, os.DirFS("."))
	if err != nil {
		return err
	}
	for path, content := range files {
		if err := os.WriteFile(path, []byte(content), 0o644); err != nil { //nolint:gosec // a public page
			return fmt.Errorf("write %s: %w", path, err)
		}
	}
	return nil
}

// renderFiles returns the content of each generated page, by path. It reads the text around passages from root.
func renderFiles(all runs, root fs.FS) (map[string]string, error) {
	templates := map[string]string{documentFile: "benchmarks.md.tmpl", detailsFile: "details.md.tmpl"}
	for path := range passages {
		templates[path] = path
	}
	files := map[string]string{}
	for path, name := range templates {
		var content strings.Builder
		err := pageTemplates.ExecuteTemplate(&content, name, all)
		if files[path] = content.String(); err == nil && passages[path] != "" {
			files[path], err = fillPassage(root, path, content.String())
		}
		if err != nil {
			return nil, fmt.Errorf("render %s: %w", path, err)
		}
	}
	return files, nil
}

// fillPassage returns a page with its generated passage replaced.
func fillPassage(root fs.FS, path, passage string) (string, error) {
	text, err := fs.ReadFile(root, path)
	if err != nil {
		return "", err
	}
	start, end := "<!-- bench: "+passages[path]+" -->", "<!-- /bench -->"
	before, rest, _ := strings.Cut(string(text), start)
	_, after, found := strings.Cut(rest, end)
	if !found {
		return "", fmt.Errorf("the page has no passage between %s and %s", start, end)
	}
	return before + start + passage + end + after, nil
}
