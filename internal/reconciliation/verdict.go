package reconciliation

import (
	"slices"
	"strings"
	"time"

	"github.com/payonce/payonce/internal/i18n"
	"github.com/payonce/payonce/internal/money"
	"github.com/payonce/payonce/internal/statements"
)

// Verdict says in one sentence whether the period can be signed off.
func (r Report) Verdict(language i18n.Language) string {
	text := i18n.Text{"The statements agree with payonce to the last unit.", "账单与本系统完全一致。"}
	switch {
	case len(r.Accounts) == 0:
		text = i18n.Text{"No statement of %s was read.", "尚未读取%s的账单。"}
	case slices.ContainsFunc(r.Accounts, (*AccountReport).Adjusted):
		text = i18n.Text{"%s has changed since it was signed off.", "%s的数据在结账后发生了变化。"}
	case !r.Reconciled():
		text = i18n.Text{"%s is not reconciled.", "%s尚未对平。"}
	case slices.ContainsFunc(r.Accounts, (*AccountReport).hasOnlyForeignLines):
		text = i18n.Text{"%s has no open differences, but in one or more accounts nothing matched.", "%s没有未处理的差异，但有账户未匹配到任何记录。"}
	case r.DifferenceCount > 0:
		text = i18n.Text{"%s is reconciled. Every difference was resolved by a person.", "%s已对平，所有差异均已人工处理。"}
	}
	return language.Sprintf(text, r.Period)
}

var awaitedTexts = map[string]i18n.Text{
	"payment": {"Payments in no statement yet: %d, worth %s.", "尚未出现在账单中的收款：%d笔，共%s。"},
	"refund":  {"Refunds in no statement yet: %d, worth %s.", "尚未出现在账单中的退款：%d笔，共%s。"},
	"awaited": {"Lines that await a final result from the provider: %d, worth %s.", "等待渠道最终结果的记录：%d笔，共%s。"},
}

// Findings says what keeps the account from being reconciled.
func (a *AccountReport) Findings(language i18n.Language) []string {
	var findings []string
	add := func(text i18n.Text, args ...any) { findings = append(findings, language.Sprintf(text, args...)) }
	if a.Adjusted() {
		text := i18n.Text{
			"Adjusted after the sign-off[: {days}]. To accept the adjustments, reopen the month and sign it off again.",
			"结账后有调整[：{days}]。如需确认这些调整，请反结账后重新结账。",
		}
		findings = append(findings, i18n.Locale{Language: language}.Format(text, i18n.Facts{"days": formatDays(a.AdjustedDays)}))
	}
	if a.Unfinished {
		add(i18n.Text{"The period has not ended yet.", "该期间尚未结束。"})
	}
	if len(a.MissingDays) > 0 {
		add(i18n.Text{"No complete statement: %s.", "缺少完整账单：%s。"}, formatDays(a.MissingDays))
	}
	if len(a.MissingFundsDays) > 0 {
		add(i18n.Text{"No complete funds report: %s.", "缺少完整资金账单：%s。"}, formatDays(a.MissingFundsDays))
	}
	for _, awaited := range a.Awaited {
		add(awaitedTexts[awaited.Kind], awaited.Count, money.Format(awaited.Amount, awaited.Currency)+" "+awaited.Currency)
	}
	if a.Open > 0 {
		add(i18n.Text{"Open differences: %d.", "未处理的差异：%d笔。"}, a.Open)
	}
	for _, b := range a.Balances {
		if b.Unexplained() != 0 {
			add(i18n.Text{"The lines do not explain %s of the closing balance.", "期末余额中有%s无法由明细解释。"}, b.Unexplained().Text(b.Currency)+" "+b.Currency)
		}
	}
	return findings
}

func (a *AccountReport) hasOnlyForeignLines() bool {
	var ours, others int64
	for _, total := range a.Totals {
		ours += total.Payments.Count + total.Refunds.Count
		others += total.Others.Count
	}
	return ours == 0 && others > 0
}

// Caveats lists what could not be verified, even if the account is reconciled.
func (a *AccountReport) Caveats(language i18n.Language) []string {
	var caveats []string
	if a.hasOnlyForeignLines() {
		caveats = append(caveats, i18n.Text{
			"No line is payonce's. If some should be, check the database, the merchant and the number prefix.",
			"没有任何记录属于本系统。如与预期不符，请检查数据库、商户和单号前缀。",
		}[language])
	}
	switch {
	case len(a.Balances) > 0:
	case hasFundsReport(a.Provider) && len(a.complete) > 0 && len(a.fundsComplete) == 0:
		caveats = append(caveats, i18n.Text{"Balances were not checked: no funds report was imported.", "尚未导入资金账单，未核对余额。"}[language])
	case len(a.Totals) > 0:
		caveats = append(caveats, i18n.Text{"Balances were not checked: these statements have none.", "这些账单不含余额，未核对余额。"}[language])
	}
	for _, b := range a.Balances {
		if !b.PreviousDay.IsZero() && b.Previous != b.Opening && !b.openingGap {
			caveats = append(caveats, language.Sprintf(i18n.Text{
				"The opening balance is not the closing balance of %s, and the days between them lack complete statements.",
				"期初余额与%s的期末余额不同，其间的日期缺少完整账单。",
			}, b.PreviousDay.Format(time.DateOnly)))
		}
	}
	return caveats
}

var transitKinds = map[string]i18n.Text{
	"payment": {"1 payment", "1笔收款"}, "payments": {"%d payments", "%d笔收款"}, "refund": {"1 refund", "1笔退款"}, "refunds": {"%d refunds", "%d笔退款"},
}

// TransitNotes summarizes the account's Transits in sentences such as "In transit: 2 refunds, 30.00 CNY." A Transit
// does not keep a period from being reconciled.
func (a *AccountReport) TransitNotes(language i18n.Language) []string {
	var notes []string
	for _, s := range a.transitSums {
		text, kind := i18n.Text{"In transit: %s, %s.", "在途：%s，%s。"}, s.kind
		if s.arrived {
			text = i18n.Text{"Brought forward: %s, %s.", "其他期间转入：%s，%s。"}
		}
		if s.Count > 1 {
			kind += "s"
		}
		amount := money.Format(max(s.Amount, -s.Amount), s.currency) + " " + s.currency
		notes = append(notes, language.Sprintf(text, language.Sprintf(transitKinds[kind], s.Count), amount))
	}
	return notes
}

// History returns sentences that say who signed off or reopened the month. A sign-off may be followed by a sentence
// about its figures; see describeFigures.
func (a *AccountReport) History(locale i18n.Locale) []string {
	var history []string
	for i, s := range a.SignOffs {
		text := i18n.Text{"Reopened by {actor} on {time}[: {reason}].", "{actor}于{time}反结账[：{reason}]。"}
		if s.SignedOff {
			text = i18n.Text{"Signed off by {actor} on {time}[: {reason}].", "{actor}于{time}结账[：{reason}]。"}
		}
		history = append(history, locale.Format(text, i18n.Facts{"actor": s.Actor, "time": locale.Moment(s.At), "reason": s.Reason}))
		if text, facts := s.describeFigures(locale, i == len(a.SignOffs)-1); facts != nil {
			history = append(history, locale.Format(text, facts))
		}
	}
	return history
}

// describeFigures returns a sentence about the figures that were stored when a month was signed off (locked), and a
// map that fills the sentence's placeholders. The argument inForce means that the month has not been reopened since.
//
// A sign-off that stored no figures gets a sentence that says so. Otherwise the map is nil, because no sentence is
// needed, in two situations:
//   - The stored figures have no totals.
//   - inForce is true, so the report already shows the figures.
func (s SignOff) describeFigures(locale i18n.Locale, inForce bool) (i18n.Text, i18n.Facts) {
	switch {
	case s.SignedOff && s.FiguresAt == nil:
		return i18n.Text{"That sign-off stored no figures.", "该次结账未保存数据。"}, i18n.Facts{}
	case s.SignedOff && !s.FiguresAt.Equal(s.At):
		return i18n.Text{
			"That sign-off stored no figures. Those of the upgrade on {time} stand in for them, so an earlier change does not show.",
			"该次结账未保存数据，现以{time}升级时的数据代替，因此无法显示此前的变化。",
		}, i18n.Facts{"time": locale.Moment(*s.FiguresAt)}
	case inForce || len(s.Totals()) == 0:
		return i18n.Text{}, nil
	}
	var nets []string
	for _, total := range s.Totals() {
		nets = append(nets, total.Net.Text(total.Currency)+" "+total.Currency)
	}
	return i18n.Text{"The signed net was {net}.", "当时结账的净变动为{net}。"}, i18n.Facts{"net": strings.Join(nets, ", ")}
}

// MissingPeriods lists the days that lack a statement or a funds report, with consecutive days as one range.
func (a *AccountReport) MissingPeriods() []string {
	days := slices.SortedFunc(slices.Values(slices.Concat(a.MissingDays, a.MissingFundsDays)), time.Time.Compare)
	return strings.FieldsFunc(formatDays(days), func(r rune) bool { return r == ',' || r == ' ' })
}

// formatDays joins sorted days with commas, and writes consecutive days as a range.
func formatDays(days []time.Time) string {
	var ranges []string
	first := 0
	for i, day := range days {
		if i+1 == len(days) || !days[i+1].Equal(day.AddDate(0, 0, 1)) {
			ranges = append(ranges, statements.Period{First: days[first], Last: day}.String())
			first = i + 1
		}
	}
	return strings.Join(ranges, ", ")
}
