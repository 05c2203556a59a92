// Package telling says in plain words, English and Chinese, what happened to a
// payment and what to do: for the console, the commands and the messages to a
// merchant. It knows no database.
package telling

import (
	"cmp"
	"regexp"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/payonce/payonce/internal/money"
)

// Language is one that things are told in.
type Language int

// The languages.
const (
	English Language = iota
	Chinese
	Languages
)

// Text is one text in both languages, English first. {name} stands for a fact, and
// [what is in brackets] is left out where one of its facts is not known.
type Text [Languages]string

// Voice says how things are told.
type Voice struct {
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

// Say fills a text with facts. What a fact contains is never read as a part of the text.
func (v Voice) Say(text Text, facts Facts) string {
	known := optional.ReplaceAllStringFunc(text[v.Language], func(part string) string {
		for _, name := range named.FindAllStringSubmatch(part, -1) {
			if facts[name[1]] == "" {
				return ""
			}
		}
		return part[1 : len(part)-1]
	})
	var said strings.Builder
	from := 0
	for _, at := range named.FindAllStringIndex(known, -1) {
		said.WriteString(known[from:at[0]])
		fact := facts[known[at[0]+1:at[1]-1]]
		before, _ := utf8.DecodeLastRuneInString(said.String())
		first, _ := utf8.DecodeRuneInString(fact)
		last, _ := utf8.DecodeLastRuneInString(fact)
		after, _ := utf8.DecodeRuneInString(known[at[1]:])
		said.WriteString(gap(before, first) + fact + gap(last, after))
		from = at[1]
	}
	said.WriteString(known[from:])
	return said.String()
}

// Sentence is Say for a text that may begin with a provider, which may have no name.
func (v Voice) Sentence(text Text, facts Facts) string {
	said := v.Say(text, facts)
	if !strings.HasPrefix(text[v.Language], "{provider}") {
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
func (v Voice) Money(amount int64, currency string) string {
	if currency == "" {
		return ""
	}
	return money.Money{Amount: amount, Currency: currency}.String()
}

func (v Voice) in(t time.Time) time.Time { return t.In(cmp.Or(v.Zone, time.UTC)) }

// Clock is the time of day: 12:03:10.
func (v Voice) Clock(t time.Time) string { return v.in(t).Format(time.TimeOnly) }

// Day is the date: 20 December, or 12月20日, with its year where that is another one.
func (v Voice) Day(t time.Time) string {
	now := v.Now
	if now.IsZero() {
		now = time.Now()
	}
	layout := [Languages]string{"2 January", "1月2日"}[v.Language]
	if v.in(t).Year() != v.in(now).Year() {
		layout = [Languages]string{"2 January 2006", "2006年1月2日"}[v.Language]
	}
	return v.in(t).Format(layout)
}

// Moment is day and time, to the minute. Where nobody said whose clock it is, it says so.
func (v Voice) Moment(t time.Time) string {
	layout := "15:04"
	if v.Zone == nil {
		layout = "15:04 MST"
	}
	return v.Say(Text{"{day} at {time}", "{day} {time}"}, Facts{"day": v.Day(t), "time": v.in(t).Format(layout)})
}

// providers have the names that people know them by, and where a merchant logs in.
var providers = map[string]struct {
	name, portal Text
	address      string // empty: not known
}{
	"alipay": {Text{"Alipay", "支付宝"}, Text{"Alipay's merchant platform", "支付宝商家平台"}, "https://b.alipay.com"},
	"wechat": {Text{"WeChat Pay", "微信支付"}, Text{"WeChat Pay's merchant platform", "微信支付商户平台"}, "https://pay.weixin.qq.com"},
	"stripe": {Text{"Stripe", "Stripe"}, Text{"Stripe's dashboard", "Stripe 管理平台"}, "https://dashboard.stripe.com"},
	"2c2p":   {Text{"2C2P", "2C2P"}, Text{"2C2P's merchant portal", "2C2P 商户后台"}, ""},
}

// Providers are the ids of the providers that have a name.
func Providers() []string { return []string{"alipay", "wechat", "stripe", "2c2p"} }

// Provider is a provider's name; of one that is not known, what it is called in the settings.
func (v Voice) Provider(id string) string {
	if known, ok := providers[id]; ok {
		return known.name[v.Language]
	}
	return cmp.Or(id, Text{"the payment provider", "支付渠道"}[v.Language])
}

// Portal is where a merchant logs in at a provider.
func (v Voice) Portal(id string) string {
	if known, ok := providers[id]; ok {
		return known.portal[v.Language]
	}
	return Text{"the provider's merchant portal", "支付渠道的商户后台"}[v.Language]
}
