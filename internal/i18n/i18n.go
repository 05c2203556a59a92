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

// Text is one text in both languages, English first. {name} stands for a fact, and
// [what is in brackets] is left out where one of its facts is not known.
type Text [Languages]string

// Locale says how things are told.
type Locale struct {
	Language Language
	// Zone is whose clock times are told by; nil: UTC.
	Zone *time.Location
	// Now decides whether a day needs its year; zero: the present.
	Now time.Time
}

// Facts are what a text may name. An empty one counts as not known.
type Facts map[string]string

var (
	optional = regexp.MustCompile(`\[([^\[\]]*)\]`)
	named    = regexp.MustCompile(`\{([a-z_]+)\}`)
)

// Format fills a text with facts. What a fact contains is never read as a part of the text.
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

// substitute replaces placeholders, with a space between Chinese and other scripts.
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

// Sentence is Format for a text that may begin with a provider, which may have no name.
func (l Locale) Sentence(text Text, facts Facts) string {
	said := l.Format(text, facts)
	if !strings.HasPrefix(text[l.Language], "{provider}") {
		return said
	}
	first, size := utf8.DecodeRuneInString(said)
	return string(unicode.ToUpper(first)) + said[size:]
}

// gap is the space that stands between Chinese and other writing.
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

// Money writes an amount of minor units; empty where the currency is not known.
func (l Locale) Money(amount int64, currency string) string {
	if currency == "" {
		return ""
	}
	return money.Money{Amount: amount, Currency: currency}.String()
}

func (l Locale) in(t time.Time) time.Time { return t.In(cmp.Or(l.Zone, time.UTC)) }

// Clock is the time of day: 12:03:10.
func (l Locale) Clock(t time.Time) string { return l.in(t).Format(time.TimeOnly) }

// Day is the date: 20 December, or 12月20日, with its year where that is another one.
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

// Moment is day and time, to the minute. Where nobody said whose clock it is, it says so.
func (l Locale) Moment(t time.Time) string {
	layout := "15:04"
	if l.Zone == nil {
		layout = "15:04 MST"
	}
	return l.Format(Text{"{day} at {time}", "{day} {time}"}, Facts{"day": l.Day(t), "time": l.in(t).Format(layout)})
}
