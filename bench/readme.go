package main

import (
	"fmt"
	"regexp"
	"strings"
)

var readmeFiles = []string{"README.md", "README.zh-CN.md"}

// quoteInReadme replaces the last column of a README's table of ways, and its passages from readme.md.tmpl.
func (p page) quoteInReadme(file, text string) (string, error) {
	// Each pattern's group is the text before the value.
	values := map[string]string{}
	only := func(way string) func(pace) latencies {
		return func(at pace) latencies { return p.listDurable(at, func(u usage) bool { return u.Name == way }) }
	}
	for link, list := range map[string]func(pace) latencies{
		"middleware": p.InTransaction, "sql": only(waySQL), "client": only(wayAPI), "proxy": only(wayProxy),
	} {
		var cell []string
		for _, at := range paces {
			cell = append(cell, list(at).Range())
		}
		values[`(?m)^(\| \[[^]]+\]\(docs/`+link+`\.md\) \|.*\| )[^|\n]* \|$`] = strings.Join(cell, " / ") + " |"
	}
	for _, name := range []string{"headline", "note"} {
		var passage strings.Builder
		if err := pageTemplates.ExecuteTemplate(&passage, file+" "+name, p); err != nil {
			return "", err
		}
		values[`(?s)(<!-- bench: `+name+` -->).*?<!-- /bench -->`] = passage.String() + "<!-- /bench -->"
	}
	for pattern, value := range values {
		place := regexp.MustCompile(pattern)
		if found := len(place.FindAllString(text, -1)); found != 1 {
			return "", fmt.Errorf("%d places match %s, not one", found, place)
		}
		text = place.ReplaceAllString(text, "${1}"+value)
	}
	return text, nil
}
