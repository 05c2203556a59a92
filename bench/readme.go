package main

import (
	"errors"
	"strings"
)

// passages maps each page that has a generated passage to the name in the passage's opening comment. The passage's
// template has the page's path as its name.
var passages = map[string]string{"README.md": "latency", "README.zh-CN.md": "latency", "docs/operations.md": "sizing"}

// FormatProcessor shortens a processor's model name, as in "Intel Xeon, 2.00GHz".
func (page) FormatProcessor(model string) string {
	return strings.NewReplacer("(R)", "", "(TM)", "", " Processor", "", " CPU", "", " @", ",").Replace(model)
}

// fillPassage replaces a page's generated passage.
func (p page) fillPassage(file, text string) (string, error) {
	start, end := "<!-- bench: "+passages[file]+" -->", "<!-- /bench -->"
	before, rest, _ := strings.Cut(text, start)
	_, after, found := strings.Cut(rest, end)
	if !found {
		return "", errors.New("the page has no passage between " + start + " and " + end)
	}
	var line strings.Builder
	if err := pageTemplates.ExecuteTemplate(&line, file, p); err != nil {
		return "", err
	}
	return before + start + line.String() + end + after, nil
}
