package main

import (
	"fmt"
	"io/fs"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/payonce/payonce/bench/internal/report"
)

const (
	resultsFolder = "bench/results"
	documentFile  = "docs/benchmarks.md"
	detailsFile   = "bench/DETAILS.md"
)

func newRender() *cobra.Command {
	return &cobra.Command{
		Use:   "render",
		Short: "Write " + documentFile + ", " + detailsFile + " and other pages' figures from the stored run",
		Args:  cobra.NoArgs,
		RunE:  func(*cobra.Command, []string) error { return render() },
	}
}

func newTables() *cobra.Command {
	return &cobra.Command{
		Use:   "tables [FOLDER]",
		Short: "Print every figure of a run (default: the one in " + resultsFolder + ")",
		Args:  cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			folder := resultsFolder
			if len(args) == 1 {
				folder = args[0]
			}
			result, err := report.Read(folder)
			if err != nil {
				return err
			}
			return pageTemplates.ExecuteTemplate(cmd.OutOrStdout(), "result.md.tmpl", page{result, folder})
		},
	}
}

// render writes the pages of the stored run.
func render() error {
	result, err := report.Read(resultsFolder)
	if err != nil {
		return err
	}
	files, err := renderFiles(result, os.DirFS("."))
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
func renderFiles(result *report.Result, root fs.FS) (map[string]string, error) {
	p, files := page{Result: result}, map[string]string{}
	for path := range passages {
		text, err := fs.ReadFile(root, path)
		if err == nil {
			files[path], err = p.fillPassage(path, string(text))
		}
		if err != nil {
			return nil, fmt.Errorf("render %s: %w", path, err)
		}
	}
	for path, name := range map[string]string{documentFile: "benchmarks.md.tmpl", detailsFile: "details.md.tmpl"} {
		var content strings.Builder
		if err := pageTemplates.ExecuteTemplate(&content, name, p); err != nil {
			return nil, fmt.Errorf("render %s: %w", path, err)
		}
		files[path] = content.String()
	}
	return files, nil
}
