package i18n

import (
	"fmt"
	"regexp"

	"golang.org/x/text/language"
)

// Language is a supported language.
type Language int

// The languages.
const (
	English Language = iota
	Chinese
	Languages
)

// Tag is the language's BCP 47 tag.
func (l Language) Tag() string { return Text{"en", "zh-CN"}[l] }

// Code is the language's short name, which ParseLanguage accepts.
func (l Language) Code() string { return Text{"en", "zh"}[l] }

// Other returns the other of the two languages, for a link that switches to it.
func (l Language) Other() Language { return (l + 1) % Languages }

// ParseLanguage finds a language by its code.
func ParseLanguage(code string) (Language, bool) {
	for l := range Languages {
		if l.Code() == code {
			return l, true
		}
	}
	return English, false
}

var matcher = language.NewMatcher([]language.Tag{language.English, language.Chinese})

// Negotiate chooses the language for an Accept-Language header.
func Negotiate(header string) Language {
	_, index := language.MatchStrings(matcher, header)
	return Language(index)
}

var verbs = regexp.MustCompile(`%(?:\[\d\])?[sd]`)

// Sprintf fills in a text's positional arguments (%s, %d, %[2]s), for HTML templates. Like Locale.Format, it puts a
// space between Chinese and other scripts.
func (l Language) Sprintf(text Text, args ...any) string {
	next := 0
	return substitute(text[l], verbs, func(verb string) string {
		if verb[1] == '[' {
			next = int(verb[2] - '1')
		}
		if next++; next > len(args) {
			return verb
		}
		return fmt.Sprint(args[next-1])
	})
}
