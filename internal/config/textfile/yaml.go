package textfile

import (
	"bytes"
	"fmt"
	"regexp"
	"strings"
	"unicode"
)

var (
	yamlComment = regexp.MustCompile(`(^|\s)#.*`)
	tabIndent   = regexp.MustCompile(`^ *\t\s*\S`)
	badEscape   = regexp.MustCompile(`unknown escape character|expected hexadecimal number`)
)

// ExplainYAML adds the likely cause to a YAML parser's error. It looks for characters that come from copying a web
// page or typing with a Chinese input method, such as a non-breaking space. Most of them are invisible in an editor.
func ExplainYAML(text []byte, err error) error {
	if bytes.ContainsRune(text, 0) {
		return fmt.Errorf("%w: save the file as UTF-8", err)
	}
	n := 0
	for line := range strings.Lines(string(text)) {
		n++
		if cause := findYAMLFault(yamlComment.ReplaceAllString(line, "")); cause != "" {
			return fmt.Errorf("line %d %s (%w)", n, cause, err)
		}
	}
	if badEscape.MatchString(err.Error()) {
		return fmt.Errorf("%w: put text with a backslash, such as a Windows path, in single quotes", err)
	}
	return err
}

func findYAMLFault(line string) string {
	switch {
	case strings.HasPrefix(strings.TrimSpace(line), "```"):
		return "is a Markdown fence: remove the lines with ```"
	case tabIndent.MatchString(line):
		return "is indented with a tab: use plain spaces"
	}
	for _, r := range line {
		switch {
		case r == '\u00a0' || r == '\u202f':
			return fmt.Sprintf("has a non-breaking space (%U): use a plain space", r)
		case r > unicode.MaxASCII && unicode.IsSpace(r):
			return fmt.Sprintf("has a special space (%U): use a plain space", r)
		case unicode.Is(unicode.Cf, r):
			return fmt.Sprintf("has an invisible character (%U): type the line again", r)
		case strings.ContainsRune("：，“”‘’–—", r):
			return fmt.Sprintf("has the character %c (%U): use its ASCII form", r, r)
		}
	}
	return ""
}
