package sql

import (
	"regexp"
	"slices"
	"strings"
)

var (
	routineHead = regexp.MustCompile(`CREATE OR REPLACE (?:FUNCTION|PROCEDURE) (\w+\.\w+)\(`)
	// parameterToken matches the pieces of a parameter list: a literal, a comment, a word or any other character.
	parameterToken = regexp.MustCompile(`'[^']*'|--[^\n]*|[\w.]+(?:\[\])?|\S`)
	createdObject  = regexp.MustCompile(`CREATE (?:UNLOGGED |OR REPLACE )?(?:TABLE|VIEW|TYPE|DOMAIN) ` +
		`(?:IF NOT EXISTS )?(\w+\.\w+)|ALTER (?:TABLE|VIEW|TYPE) (\w+\.)\w+ RENAME TO (\w+)`)
)

// ListSignatures returns the signature of each routine that one of our source files creates, such as
// "guard.once(text, text, interval)". Every parameter must have a name.
func ListSignatures(source string) []string {
	var signatures []string
	for _, head := range routineHead.FindAllStringSubmatchIndex(source, -1) {
		var types []string
		for _, words := range splitParameters(source[head[1]:]) {
			if len(words) < 2 || words[0] == "OUT" {
				continue
			}
			if slices.Contains([]string{"IN", "INOUT", "VARIADIC"}, words[0]) {
				words = words[1:]
			}
			inputType, _, _ := strings.Cut(strings.Join(words[1:], " "), " DEFAULT")
			types = append(types, inputType)
		}
		signatures = append(signatures, source[head[2]:head[3]]+"("+strings.Join(types, ", ")+")")
	}
	return signatures
}

// splitParameters reads a parameter list up to its closing parenthesis, and returns the words of each parameter. It
// leaves out comments and whatever is in inner brackets.
func splitParameters(list string) [][]string {
	var parameters [][]string
	var words []string
	for depth := 0; depth >= 0; {
		found := parameterToken.FindStringIndex(list)
		if found == nil {
			break
		}
		switch word := list[found[0]:found[1]]; {
		case word == "(" || word == "[":
			depth++
		case word == ")" || word == "]":
			depth--
		case depth == 0 && word == ",":
			parameters, words = append(parameters, words), nil
		case depth == 0 && !strings.HasPrefix(word, "--"):
			words = append(words, word)
		}
		list = list[found[1]:]
	}
	return append(parameters, words)
}

// listTablesAndTypes returns every name that the migrations give to a table, a view or a type.
func listTablesAndTypes(migrations string) []string {
	var names []string
	for _, found := range createdObject.FindAllStringSubmatch(migrations, -1) {
		names = append(names, strings.Join(found[1:], ""))
	}
	return names
}

// formatNames returns an SQL array of those qualified names that belong to the given schemas.
func formatNames(names, schemas []string) string {
	var elements []string
	for _, name := range names {
		if schema, _, _ := strings.Cut(name, "."); slices.Contains(schemas, schema) {
			elements = append(elements, "\n        '"+name+"'")
		}
	}
	slices.Sort(elements)
	return "ARRAY[" + strings.Join(slices.Compact(elements), ",") + "]::text[]"
}
