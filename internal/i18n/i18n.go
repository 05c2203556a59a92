// Package i18n formats texts, dates and amounts in English and Chinese.
package i18n

import (
	"cmp"
	"regexp"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/payonce/payonce/internal/money"
)

// Text is one text in both languages, English first. {name} is a placeholder. A part in [brackets] is omitted
// if one of its placeholders has no value.
type Text [Languages]string

// Locale holds the language and time settings for formatting.
type Locale struct {
	Language Language
	// Zone is the time zone for displayed times. Nil means UTC.
	Zone *time.Location
	// Now is the time against which Day decides whether to show the year. Zero means the current time.
	Now time.Time
}

// Facts are the values of placeholders. An empty value counts as missing.
type Facts map[string]string

var (
	optional = regexp.MustCompile(`\[([^\[\]]*)\]`)
	named    = regexp.MustCompile(`\{([a-z_]+)\}`)
)

// Format fills in a text's placeholders. Values are never interpreted as template syntax.
func (l Locale) Format(text Text, facts Facts) string {
	known := optional.ReplaceAllStringFunc(text[l.Language], func(part string) string {
		for _, name := range named.FindAllStringSubmatch(part, -1) {
			if facts[name[1]] == "" {
				return ""
			}
		}
		return part[1 : len(part)-1]
	})
	return substitute(known, named, func(name string) string { return facts[name[1:len(name)-1]] })
}

// substitute replaces each placeholder with its value. It adds a space wherever a Chinese character would then touch a
// non-Chinese letter, a digit or a currency sign.
func substitute(text string, placeholders *regexp.Regexp, value func(placeholder string) string) string {
	var said strings.Builder
	from := 0
	for _, at := range placeholders.FindAllStringIndex(text, -1) {
		said.WriteString(text[from:at[0]])
		fact := value(text[at[0]:at[1]])
		before, _ := utf8.DecodeLastRuneInString(said.String())
		first, _ := utf8.DecodeRuneInString(fact)
		last, _ := utf8.DecodeLastRuneInString(fact)
		after, _ := utf8.DecodeRuneInString(text[at[1]:])
		said.WriteString(gap(before, first) + fact + gap(last, after))
		from = at[1]
	}
	said.WriteString(text[from:])
	return said.String()
}

// Sentence is like Format, but capitalizes the first letter if the text begins with {provider}. That is needed because
// an unknown provider is described in lower-case words instead of by a name.
func (l Locale) Sentence(text Text, facts Facts) string {
	said := l.Format(text, facts)
	if !strings.HasPrefix(text[l.Language], "{provider}") {
		return said
	}
	first, size := utf8.DecodeRuneInString(said)
	return string(unicode.ToUpper(first)) + said[size:]
}

// gap returns a space if one character is Chinese and the other is a non-Chinese letter, a digit or a currency sign.
// Otherwise it returns "".
func gap(left, right rune) string {
	han := func(r rune) bool { return unicode.Is(unicode.Han, r) }
	other := func(r rune) bool {
		return !han(r) && (unicode.IsLetter(r) || unicode.IsDigit(r) || unicode.Is(unicode.Sc, r))
	}
	if han(left) && other(right) || other(left) && han(right) {
		return " "
	}
	return ""
}

// Money formats an amount that is given in minor units. It returns "" if currency is empty.
func (l Locale) Money(amount int64, currency string) string {
	if currency == "" {
		return ""
	}
	return money.Money{Amount: amount, Currency: currency}.String()
}

func (l Locale) in(t time.Time) time.Time { return t.In(cmp.Or(l.Zone, time.UTC)) }

// Clock is the time of day: 12:03:10.
func (l Locale) Clock(t time.Time) string { return l.in(t).Format(time.TimeOnly) }

// Day formats a date as 20 December or 12月20日, with the year unless it is the current one.
func (l Locale) Day(t time.Time) string {
	now := l.Now
	if now.IsZero() {
		now = time.Now()
	}
	layout := [Languages]string{"2 January", "1月2日"}[l.Language]
	if l.in(t).Year() != l.in(now).Year() {
		layout = [Languages]string{"2 January 2006", "2006年1月2日"}[l.Language]
	}
	return l.in(t).Format(layout)
}

// Moment formats a date and time to the minute. It names the time zone if none was configured.
func (l Locale) Moment(t time.Time) string {
	layout := "15:04"
	if l.Zone == nil {
		layout = "15:04 MST"
	}
	return l.Format(Text{"{day} at {time}", "{day} {time}"}, Facts{"day": l.Day(t), "time": l.in(t).Format(layout)})
}
