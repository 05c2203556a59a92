package console

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"html/template"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/gorilla/mux"

	"github.com/payonce/payonce/internal/casetext"
	"github.com/payonce/payonce/internal/i18n"
	"github.com/payonce/payonce/internal/money"
	"github.com/payonce/payonce/internal/operator"
	"github.com/payonce/payonce/internal/reconciliation"
)

// pages maps each page's name to its template, for one language.
type pages map[string]*template.Template

func parsePages(l i18n.Language, assets map[string]asset) (pages, error) {
	layout, err := template.New("layout").Funcs(functions(l, assets)).Funcs(localeFunctions(i18n.Locale{})).Option("missingkey=error").
		ParseFS(files, "pages/layout.html", "pages/*parts.html")
	if err != nil {
		return nil, fmt.Errorf("read the console's pages: %w", err)
	}
	parsed := pages{}
	names, err := fs.Glob(files, "pages/*.html")
	if err != nil {
		return nil, fmt.Errorf("read the console's pages: %w", err)
	}
	for _, name := range names {
		short := strings.TrimSuffix(path.Base(name), ".html")
		if short == "layout" || strings.HasSuffix(short, "parts") {
			continue
		}
		own, err := layout.Clone()
		if err != nil {
			return nil, fmt.Errorf("read the console's page %s: %w", short, err)
		}
		if parsed[short], err = own.ParseFS(files, name); err != nil {
			return nil, fmt.Errorf("read the console's page %s: %w", short, err)
		}
	}
	return parsed, nil
}

// render writes a page in the given locale.
func (p pages) render(out io.Writer, name string, locale i18n.Locale, content page) error {
	own, err := p[name].Clone() // execute a copy, because an executed template can no longer be cloned
	if err != nil {
		return fmt.Errorf("make the console's page %s: %w", name, err)
	}
	if err := own.Funcs(localeFunctions(locale)).ExecuteTemplate(out, "layout", content); err != nil {
		return fmt.Errorf("make the console's page %s: %w", name, err)
	}
	return nil
}

var errNoText = errors.New("there is no such text")

// functions returns the template functions for a language.
func functions(l i18n.Language, assets map[string]asset) template.FuncMap {
	return template.FuncMap{
		"lang": l.Tag,
		"t": func(name string, args ...any) (string, error) {
			if _, ok := texts[name]; !ok {
				return "", fmt.Errorf("%w: %s", errNoText, name)
			}
			return translate(l, name, args...), nil
		},
		// named translates a value from the database, such as a state. A value that has no translation is shown
		// unchanged.
		"named": func(kind, value string) string {
			if found, ok := texts[kind+"."+value]; ok {
				return found[l]
			}
			return value
		},
		"other":   func() string { return l.Other().Tag() },
		"asset":   func(name string) string { return Root + "/assets/" + name + "?v=" + assets[name].version },
		"known":   orEmpty,
		"decimal": money.Money.Decimal,
		"facts":   operator.Facts,
		"instant": func(t time.Time) string { return t.UTC().Format("2006-01-02T15:04:05.000Z") },
		"ago":     func(t, now time.Time) string { return translate(l, "ago", formatPeriod(l, now.Sub(t))) },
		"until": func(t, now time.Time) string {
			if !t.After(now) {
				return translate(l, "due_now")
			}
			return translate(l, "in", formatPeriod(l, t.Sub(now)))
		},
		"left":      func(t, now time.Time) int64 { return max(0, int64(t.Sub(now)/time.Second)) },
		"orderURL":  orderURL,
		"keyURL":    keyURL,
		"hideQuery": hideQuery,
		"keyURLOf":  func(scope, key *string) string { return keyURL(*scope, *key) },
		"nowOf":     func(key *operator.Key) time.Time { return key.CreatedAt.Add(key.Age) },
		"qualify":   qualifyState,
		"compared":  displayCompared,
		"figures":   displayFigures,
		"row":       func(it any, now time.Time) map[string]any { return map[string]any{"It": it, "Now": now} },
		"asking": func(kind string, id any, merchant, order, provider, token string) map[string]any {
			return map[string]any{"Kind": kind, "ID": id, "Merchant": merchant, "Order": order, "Provider": provider, "Token": token}
		},
		"pagesFor": func(whom string) []menuItem { return menu[whom] },
	}
}

// localeFunctions are the template functions that also depend on the user's time zone.
func localeFunctions(locale i18n.Locale) template.FuncMap {
	in := func(t time.Time) time.Time { return t.In(cmp.Or(locale.Zone, time.UTC)) }
	return template.FuncMap{
		"money":    locale.Money,
		"moneyOf":  func(minor *int64, currency *string) string { return locale.Money(*minor, *currency) },
		"provider": func(name string) string { return casetext.ProviderName(locale, name) },
		"clock":    locale.Clock,
		"todo":     func(d reconciliation.Difference) string { return d.ToDo(locale) },
		"day":      locale.Day,
		"moment":   func(t time.Time) string { return in(t).Format("2006-01-02 15:04:05") },
		"precise":  func(t time.Time) string { return in(t).Format("2006-01-02 15:04:05.000") },
	}
}

// menuItem is a navigation link. Name is the key of its label in texts.
type menuItem struct{ Path, Name string }

// menu groups the pages by audience.
var menu = map[string][]menuItem{
	"people": {
		{Root, "start"}, {Root + "/cases", "cases"}, {Root + "/orders", "orders"}, {Root + "/payments", "payments"}, {Root + "/refunds", "refunds"},
		{Root + "/statements", "statements"},
	},
	"technicians": {
		{Root + "/in-doubt", "in_doubt_page"}, {keysPath, "keys_page"}, {Root + "/live", "live"},
		{Root + "/upkeep", "upkeep"},
	},
	"guard": {{keysPath, "keys_page"}, {Root + "/upkeep", "upkeep"}},
}

// movementOf is a charge, refund or dispute of an order.
type movementOf struct {
	operator.Movement

	Kind string
}

// State names the text of the movement's state.
func (m movementOf) State() string {
	switch {
	case orEmpty(m.FailureCode) == casetext.Replaced:
		return "closed"
	case m.Submitted && m.Status == "pending":
		return "submitted"
	case m.IsQueued():
		return "queued"
	}
	return qualifyState(m.Kind, m.Status)
}

// qualifyState returns the name of a state's text for one kind, such as a refund, if that kind has a text of its own.
func qualifyState(kind, state string) string {
	if _, ok := texts["state."+kind+"_"+state]; ok {
		return kind + "_" + state
	}
	return state
}

// listMovements lists the charges, refunds and disputes of an order, the oldest first.
func listMovements(order operator.Order) (all []movementOf) {
	for i, movements := range [][]operator.Movement{order.Charges, order.Refunds, order.Disputes} {
		for _, m := range movements {
			all = append(all, movementOf{m, []string{"charge", "refund", "dispute"}[i]})
		}
	}
	slices.SortStableFunc(all, func(a, b movementOf) int { return a.CreatedAt.Compare(b.CreatedAt) })
	return all
}

func orderURL(merchant, id string) string {
	query := url.Values{"id": {id}}
	if merchant != "" {
		query.Set("merchant", merchant)
	}
	return Root + "/order?" + query.Encode()
}

func keyURL(scope, key string) string {
	return Root + "/key?" + url.Values{"scope": {scope}, "key": {key}}.Encode()
}

// asset is a file that pages load.
type asset struct {
	content []byte
	kind    string
	version string
}

func readAssets() (map[string]asset, error) {
	kinds := map[string]string{
		".css": "text/css; charset=utf-8", ".js": "text/javascript; charset=utf-8", ".svg": "image/svg+xml",
	}
	entries, err := files.ReadDir("assets")
	if err != nil {
		return nil, fmt.Errorf("read the console's assets: %w", err)
	}
	assets := map[string]asset{}
	for _, entry := range entries {
		content, err := files.ReadFile("assets/" + entry.Name())
		if err != nil {
			return nil, fmt.Errorf("read the console's assets: %w", err)
		}
		sum := sha256.Sum256(content)
		assets[entry.Name()] = asset{content, kinds[path.Ext(entry.Name())], hex.EncodeToString(sum[:6])}
	}
	return assets, nil
}

// asset serves a static file. Its URL changes with its content, so it can be cached indefinitely.
func (c *Console) asset(w http.ResponseWriter, r *http.Request) {
	found, ok := c.assets[mux.Vars(r)["name"]]
	if !ok {
		http.NotFound(w, r)
		return
	}
	w.Header().Set("Content-Type", found.kind)
	if r.URL.Query().Get("v") == found.version {
		w.Header().Set("Cache-Control", "public, max-age=31536000, immutable")
	}
	_, _ = w.Write(found.content)
}
