package main

import (
	"go/ast"
	"go/build/constraint"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
)

// test is a top-level test function.
type test struct {
	folder, file, name string
	// tier is "fast", or the build tag that decides when the test runs.
	tier  string
	steps []string
}

var (
	testFile = regexp.MustCompile(`_test\.go$`)
	testName = regexp.MustCompile(`^(Test|Fuzz|Example)([^a-z]|$)`)
)

// findTests reads the module in the working directory, without building it.
func findTests() (tests []*test, err error) {
	err = parseFiles(testFile, func(name string, file *ast.File) {
		for _, declaration := range file.Decls {
			f, ok := declaration.(*ast.FuncDecl)
			if ok && f.Recv == nil && testName.MatchString(f.Name.Name) && f.Name.Name != "TestMain" {
				tests = append(tests,
					&test{folder: path.Dir(name), file: path.Base(name), name: f.Name.Name, tier: findTier(file)})
			}
		}
	})
	return tests, err
}

// parseFiles visits the module's Go files whose paths match the pattern.
func parseFiles(pattern *regexp.Regexp, visit func(name string, file *ast.File)) error {
	return fs.WalkDir(os.DirFS("."), ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && name != "." && isOutsideModule(name):
			return fs.SkipDir
		case path.Ext(name) != ".go" || !pattern.MatchString(name):
			return nil
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.ParseComments|parser.SkipObjectResolution)
		if err == nil {
			visit(name, file)
		}
		return err
	})
}

func isOutsideModule(folder string) bool {
	name := path.Base(folder)
	_, err := os.Stat(folder + "/go.mod")
	return err == nil || name == "testdata" || name == "node_modules" || strings.ContainsAny(name[:1], "._")
}

// findTier returns the first tier whose build tags include the file on Linux, or "" if there is none.
func findTier(file *ast.File) string {
	if len(file.Comments) == 0 || !constraint.IsGoBuild(file.Comments[0].List[0].Text) {
		return "fast"
	}
	rule, err := constraint.Parse(file.Comments[0].List[0].Text)
	for _, tier := range []string{
		"fast", "slow", "nightly slow", "simulation", "matrix", "nightly matrix", "citus slow",
		"manual slow simulation matrix citus",
	} {
		tags := strings.Fields(tier + " linux unix")
		if err == nil && rule.Eval(func(tag string) bool { return slices.Contains(tags, tag) }) {
			return tags[0]
		}
	}
	return ""
}
