// Package docs_test checks the links and commands of the manual, and generates parts of it.
package docs_test

import (
	"os"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/casetext"
	"github.com/payonce/payonce/internal/i18n"
	"github.com/payonce/payonce/internal/testkit/generated"
	"github.com/payonce/payonce/internal/version"
)

func TestGeneratedCases(t *testing.T) {
	t.Parallel()
	var rows [][]string
	for _, kind := range casetext.Kinds() {
		text := casetext.Describe(i18n.Locale{}, casetext.Case{Kind: kind, OrderID: "1001"})
		rows = append(rows, []string{"`" + kind + "`", text.Happened, text.ToDo})
	}
	generated.Page(t, "cases", "Kinds of cases", generated.Table([]string{"kind", "what happened", "what to do"}, rows))
}

// Every package has the version in internal/version/VERSION. A Go module has its tag instead.
// This runs before TestGeneratedTranslations, which copies the version from the Java README.
func TestGeneratedVersions(t *testing.T) {
	require.Regexp(t, `^\d+\.\d+\.\d+$`, version.Next())
	const maven = `<artifactId>payonce-[a-z-]+</artifactId>\s*<version>`
	for path, before := range map[string]string{
		"python/pyproject.toml":            `\nversion = "`,
		"node/package.json":                `"version": "`,
		"java/pom.xml":                     maven,
		"java/guard/pom.xml":               maven,
		"java/spring-boot-starter/pom.xml": maven,
		"java/README.md":                   maven,
	} {
		content, err := os.ReadFile("../clients/" + path)
		require.NoError(t, err)
		place := regexp.MustCompile(`(` + before + `)\d[^"<]*`)
		require.Len(t, place.FindAll(content, -1), 1, path)
		generated.File(t, "clients/"+path, place.ReplaceAllString(string(content), "${1}"+version.Next()))
	}
}
