package sql

import (
	"regexp"
	"strings"
)

// token matches the next piece of SQL that matters to Split: a semicolon or an opening dollar quote. It also matches
// whole literals, identifiers and comments, so that a semicolon or dollar sign inside them is skipped.
var token = regexp.MustCompile(`(?s)[eE]'(?:[^'\\]|\\.|'')*'|\w[\w$]*|'[^']*'|"[^"]*"|--[^\n]*|/\*.*?\*/|\$(?:[A-Za-z_]\w*)?\$|;`)

// Split cuts one of our own scripts into statements. Citus needs them one by one, because it sends
// the whole text of a DDL command to each shard. Nested comments and BEGIN ATOMIC are not supported.
func Split(script string) []string {
	var statements []string
	start := 0
	for at := 0; ; {
		found := token.FindStringIndex(script[at:])
		if found == nil {
			return append(statements, script[start:])
		}
		text := script[at+found[0] : at+found[1]]
		at += found[1]
		switch text[0] {
		case ';':
			statements, start = append(statements, script[start:at]), at
		case '$':
			_, rest, _ := strings.Cut(script[at:], text)
			at = len(script) - len(rest)
		}
	}
}
