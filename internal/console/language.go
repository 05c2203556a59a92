package console

import (
	"net/http"
	"net/url"
	"time"

	"github.com/payonce/payonce/internal/i18n"
)

// chooseLanguage returns the language that the user chose earlier, or else the browser's.
func (v *visit) chooseLanguage() i18n.Language {
	if cookie, err := v.r.Cookie(cookieName(v.r, languageCookie)); err == nil {
		if chosen, ok := i18n.ParseLanguage(cookie.Value); ok {
			return chosen
		}
	}
	return i18n.Negotiate(v.r.Header.Get("Accept-Language"))
}

// switchLanguage handles a ?lang= parameter: it stores the language in a cookie, and redirects to the same URL without
// the parameter. It reports whether it has redirected.
func (v *visit) switchLanguage() bool {
	query := v.r.URL.Query()
	chosen, ok := i18n.ParseLanguage(query.Get("lang"))
	if !ok || !v.reads() {
		return false
	}
	http.SetCookie(v.w, cookieFor(v.r, languageCookie, chosen.Code(), 365*24*time.Hour))
	query.Del("lang")
	back := *v.r.URL
	back.RawQuery = query.Encode()
	v.redirect(back.RequestURI())
	return true
}

// pageFields are the fields of a form that say which page it belongs to.
var pageFields = []string{
	"merchant", "order", "seen", "charge", "amount", "reference", "reason", "scope", "key", "names", "step", "month",
}

// buildAddress returns the address of the named page, which is being rendered, with one parameter set. The path of a
// form also serves the form's page. Only an error has no such address, so it leads to the start page.
func (v *visit) buildAddress(page, parameter, value string) string {
	there, query := *v.r.URL, v.r.URL.Query()
	if !v.reads() && page == "error" {
		there = url.URL{Path: Root}
	} else if !v.reads() {
		for _, name := range pageFields {
			if v.form.Get(name) != "" {
				query.Set(name, v.form.Get(name))
			}
		}
	}
	query.Set(parameter, value)
	there.RawQuery = query.Encode()
	return there.RequestURI()
}

func (v *visit) text(name string, args ...any) string { return translate(v.language, name, args...) }

// translate formats the console text with the given name.
func translate(language i18n.Language, name string, args ...any) string {
	found, ok := texts[name]
	if !ok {
		return name
	}
	return language.Sprintf(found, args...)
}

// formatPeriod formats a duration in a single unit, such as "90 s" or "3 h".
func formatPeriod(l i18n.Language, d time.Duration) string {
	switch d = max(d, 0).Round(time.Second); {
	case d >= 48*time.Hour:
		return translate(l, "days", int64(d/(24*time.Hour)))
	case d >= 2*time.Hour:
		return translate(l, "hours", int64(d/time.Hour))
	case d >= 2*time.Minute:
		return translate(l, "minutes", int64(d/time.Minute))
	default:
		return translate(l, "seconds", int64(d/time.Second))
	}
}
