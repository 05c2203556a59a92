package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/payonce/payonce/bench/internal/report"
)

const (
	resultsFolder = "bench/results"
	plotFile      = "docs/images/overhead.svg"
	documentFile  = "docs/benchmarks.md"
	detailsFile   = "bench/DETAILS.md"
)

func newRender() *cobra.Command {
	return &cobra.Command{
		Use:   "render [FOLDER]",
		Short: "Write " + documentFile + ", the READMEs' figures and the page of tables from a run (default: the newest in " + resultsFolder + ")",
		Args:  cobra.MaximumNArgs(1),
		RunE: func(_ *cobra.Command, args []string) error {
			if len(args) == 1 {
				return render(args[0])
			}
			folder, err := newest(resultsFolder)
			if err != nil {
				return err
			}
			return render(folder)
		},
	}
}

// newest returns the folder of the most recent run that includes the http experiment. The folders' names begin with
// the date, so they sort by age.
func newest(results string) (string, error) {
	found, err := filepath.Glob(filepath.Join(results, "*", report.FileName))
	if err != nil {
		return "", fmt.Errorf("look for results: %w", err)
	}
	for _, file := range slices.Backward(found) {
		result, err := report.Read(file)
		if err != nil {
			return "", err
		}
		if len(result.Of("http")) > 0 {
			return filepath.Dir(file), nil
		}
	}
	return "", errors.New(results + " holds no results: run `make bench` first, from the repository's root")
}

// render writes the pages of a run.
func render(folder string) error {
	result, err := report.Read(folder)
	if err != nil {
		return err
	}
	files, err := renderFiles(result, filepath.ToSlash(filepath.Clean(folder)), os.DirFS("."))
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

// renderFiles returns the content of each generated file, by path. Every run gets a page of tables. A run in
// resultsFolder also updates the benchmark documentation and the READMEs, whose current text is read from root.
func renderFiles(result *report.Result, folder string, root fs.FS) (map[string]string, error) {
	p, templates := page{Result: result, Folder: folder}, map[string]string{folder + "/README.md": "result.md.tmpl"}
	files := map[string]string{}
	if strings.HasPrefix(folder, resultsFolder+"/") {
		templates[documentFile], templates[detailsFile], templates[plotFile] = "benchmarks.md.tmpl", "details.md.tmpl", "overhead.svg.tmpl"
		for _, path := range readmeFiles {
			text, err := fs.ReadFile(root, path)
			if err == nil {
				files[path], err = p.quoteInReadme(path, string(text))
			}
			if err != nil {
				return nil, fmt.Errorf("render %s: %w", path, err)
			}
		}
	}
	for path, name := range templates {
		var content strings.Builder
		if err := pageTemplates.ExecuteTemplate(&content, name, p); err != nil {
			return nil, fmt.Errorf("render %s: %w", path, err)
		}
		files[path] = content.String()
	}
	return files, nil
}
