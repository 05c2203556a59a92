package main

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

var (
	readmeFiles = []string{"README.md", "README.zh-CN.md"}
	// readmeCommit is the first code span after the link to the benchmarks, in the note below the table.
	readmeCommit = regexp.MustCompile("(\\|\n\n.*\\]\\(docs/benchmarks\\.md\\)[^`\n]*`)[^`]*")
)

// quoteInReadme replaces the last column of a README's table of ways, and the commit in its note.
func (p page) quoteInReadme(text string) (string, error) {
	replace := func(place *regexp.Regexp, value string) error {
		if found := len(place.FindAllString(text, -1)); found != 1 {
			return fmt.Errorf("%d places match %s, not one", found, place)
		}
		text = place.ReplaceAllString(text, "${1}"+value)
		return nil
	}
	for link, includes := range map[string]func(usage) bool{
		"sql":        func(u usage) bool { return u.Name == waySQL },
		"middleware": func(u usage) bool { return u.Runtime != "" },
		"client":     func(u usage) bool { return u.Name == wayAPI },
		"proxy":      func(u usage) bool { return u.Name == wayProxy },
	} {
		var cell []string
		for _, at := range paces {
			cell = append(cell, p.formatRange(includes, at))
		}
		row := regexp.MustCompile(`(?m)^(\| \[[^]]+\]\(docs/` + link + `\.md\) \|.*\| )[^|\n]* \|$`)
		if err := replace(row, strings.Join(cell, " / ")+" |"); err != nil {
			return "", err
		}
	}
	err := replace(readmeCommit, cmp.Or(p.Parts["latency"].Commit, notMeasured))
	return text, err
}

// formatRange formats the lowest and the highest added p50 of some ways.
func (p page) formatRange(includes func(usage) bool, at pace) string {
	var values []float64
	for _, u := range usages {
		if f, ok := p.findWay(u, routeNewKey, 50, at); ok && includes(u) {
			values = append(values, f.Value)
		}
	}
	switch len(values) {
	case 0:
		return notMeasured
	case 1:
		return fmt.Sprintf("%.2f ms", values[0])
	}
	return fmt.Sprintf("%.2f–%.2f ms", slices.Min(values), slices.Max(values))
}
