//go:build slow

package main

import (
	"go/ast"
	"go/token"
	"maps"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const module = "github.com/payonce/payonce/"

// declaration is a function, method, variable or constant of test code.
type declaration struct {
	words []string
	// uses has the declarations that it may refer to, each as FOLDER.NAME.
	uses []string
}

// index holds test code by FOLDER.NAME. Names are matched without types, so a test may seem to use more than it does.
type index map[string][]declaration

var (
	// helperFile matches the files of test code. The product's own strings name pages only in its messages.
	helperFile = regexp.MustCompile(`_test\.go$|^(bench|tests|internal/(rig|testkit))/`)
	// repositoryPath finds a path at the start of a string, or after "../" or "$ROOT/". A * stands for an unknown part.
	repositoryPath = regexp.MustCompile(`(?:^[*/]*(?:\.\./)*|(?:\.\./)+|ROOT/)(\w[\w./-]*)`)
)

// indexTestCode reads the test code of the module in the working directory.
func indexTestCode(t *testing.T) index {
	code := index{}
	require.NoError(t, parseFiles(helperFile, func(name string, file *ast.File) { code.addFile(path.Dir(name), file) }))
	return code
}

// listWords returns the names and strings in a test, and in the helpers that it can reach.
func (code index) listWords(t *test) map[string]bool {
	return code.collectWords(t.folder+"."+t.name, t.folder+".TestMain", t.folder+".init")
}

func (code index) addFile(folder string, file *ast.File) {
	var imported []string
	for _, spec := range file.Imports {
		if other, ok := strings.CutPrefix(strings.Trim(spec.Path.Value, `"`), module); ok {
			imported = append(imported, other)
		}
	}
	add := func(name string, node ast.Node) {
		code[folder+"."+name] = append(code[folder+"."+name], readDeclaration(node, folder, imported))
	}
	ast.Inspect(file, func(node ast.Node) bool {
		switch node := node.(type) {
		case *ast.FuncDecl:
			add(node.Name.Name, node)
			return false
		case *ast.ValueSpec:
			for _, name := range node.Names {
				add(name.Name, node)
			}
			return false
		}
		return true
	})
}

func readDeclaration(root ast.Node, folder string, imported []string) (d declaration) {
	joined := map[ast.Expr]bool{}
	ast.Inspect(root, func(node ast.Node) bool {
		switch node := node.(type) {
		case *ast.Ident:
			d.words, d.uses = append(d.words, "."+node.Name), append(d.uses, folder+"."+node.Name)
		case *ast.SelectorExpr:
			for _, other := range imported {
				d.uses = append(d.uses, other+"."+node.Sel.Name)
			}
		case ast.Expr:
			if !joined[node] {
				d.words = append(d.words, joinStrings(node, joined))
			}
		}
		return true
	})
	return d
}

// joinStrings evaluates a string, a sum of strings or a call of Join, and marks the parts that it has used.
func joinStrings(node ast.Expr, joined map[ast.Expr]bool) string {
	joined[node] = true
	switch node := node.(type) {
	case *ast.BasicLit:
		if text, err := strconv.Unquote(node.Value); err == nil {
			return text
		}
	case *ast.BinaryExpr:
		if node.Op == token.ADD {
			return joinStrings(node.X, joined) + joinStrings(node.Y, joined)
		}
	case *ast.CallExpr:
		if function, ok := node.Fun.(*ast.SelectorExpr); ok && function.Sel.Name == "Join" {
			var parts []string
			for _, part := range node.Args {
				parts = append(parts, joinStrings(part, joined))
			}
			return strings.Join(parts, "/")
		}
	}
	return "*"
}

// collectWords returns the words of the named declarations, and of all that they use. Names begin with a dot.
func (code index) collectWords(names ...string) map[string]bool {
	words, seen := map[string]bool{}, map[string]bool{}
	for len(names) > 0 {
		name := names[len(names)-1]
		if names = names[:len(names)-1]; seen[name] || code[name] == nil {
			continue
		}
		seen[name] = true
		for _, d := range code[name] {
			names = append(names, d.uses...)
			for _, word := range d.words {
				words[word] = true
			}
		}
	}
	return words
}

// findPaths returns the paths in strings, relative to the repository's root. A plain word is no path.
func findPaths(words map[string]bool) []string {
	paths := map[string]bool{}
	for word := range words {
		if !strings.Contains(word, "/") && !strings.HasSuffix(word, ".md") {
			continue
		}
		for _, match := range repositoryPath.FindAllStringSubmatch(word, -1) {
			paths[strings.TrimRight(match[1], "./")] = true
		}
	}
	return slices.Sorted(maps.Keys(paths))
}

func TestNamedPathsAreFoundThroughHelpers(t *testing.T) {
	t.Chdir(t.TempDir())
	for name, source := range map[string]string{
		"internal/testkit/kit/kit.go": `package kit; func Read(name string) { open(root + "/docs/" + name) }`,
		"internal/a/a_test.go": `package a; import "` + module + `internal/testkit/kit"
			const guide = "../../README.md"
			func (f fixture) read() { open(guide) }
			func TestMethod() { fixture{}.read() }
			func TestKit() { kit.Read("api.md") }
			func TestJoin() { filepath.Join("..", "..", "docs", "api.md") }
			func TestScript() { run("cd /tmp; cat $ROOT/docs/api.md") }
			func TestLink() { expect("https://example.com/docs/problems.md", "see docs/api.md") }
			func TestPackagePage() { open("../../clients/" + language + "/docs/jobs.md") }`,
	} {
		require.NoError(t, os.MkdirAll(filepath.Dir(name), 0o750))
		require.NoError(t, os.WriteFile(name, []byte(source), 0o600))
	}
	tests, err := findTests()
	require.NoError(t, err)
	code, paths := indexTestCode(t), map[string]string{}
	for _, test := range tests {
		paths[test.name] = strings.Join(findPaths(code.listWords(test)), " ")
	}
	require.Equal(t, map[string]string{
		"TestMethod": "README.md", "TestKit": "api.md docs", "TestJoin": "docs/api.md", "TestScript": "cd docs/api.md",
		"TestLink": "https see", "TestPackagePage": "clients",
	}, paths)
}
