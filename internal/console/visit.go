package console

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/subtle"
	"errors"
	"net/http"
	"net/url"
	"time"
	_ "time/tzdata" // a container may have none

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/payonce/payonce/internal/httpserver"
	"github.com/payonce/payonce/internal/i18n"
)

// The console's cookies beside the session's, and the field that repeats one.
const (
	formCookie     = "payonce_form"
	formField      = "form_token"
	noticeCookie   = "payonce_notice"
	languageCookie = "payonce_language"
	// zoneCookie is set by the script, which knows the browser's time zone.
	zoneCookie = "payonce_zone"
)

const (
	// lookFor bounds how long a page may look into the database.
	lookFor = 30 * time.Second
	// downloadFor does so for a file with a whole list.
	downloadFor = 30 * time.Minute
)

// visit is one request, and what was found out about it.
type visit struct {
	*Console
	w        http.ResponseWriter
	r        *http.Request
	language i18n.Language
	// zone is whose clock the pages show.
	zone *time.Location
	// person is who it is; empty before the login. acts tells that the person may refund
	// and resolve, and not only look.
	person string
	acts   bool
	// login is what the person came in by with a password, and can log out of; nil: the
	// proxy in front named the person.
	login   *sessions
	session session
	// formToken is what each form repeats from the visitor's cookie.
	formToken string
	form      url.Values
}

// anybody serves a page to whoever comes.
func (c *Console) anybody(serve func(*visit) error) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		// Looking ends when nobody waits any more; what is done is done to its end.
		ctx := context.WithoutCancel(r.Context())
		if reads(r) {
			limit := lookFor
			if r.URL.Query().Get("format") == "csv" {
				limit = downloadFor
			}
			looking, cancel := context.WithTimeout(r.Context(), limit)
			defer cancel()
			ctx = looking
		}
		r = r.WithContext(ctx)
		v := &visit{Console: c, w: w, r: r}
		v.language, v.zone = v.chooseLanguage(), v.chooseZone()
		if v.switchedLanguage() {
			return
		}
		v.identify()
		err := v.readForm()
		if err == nil {
			err = serve(v)
		}
		if err != nil {
			v.failed(err) //nolint:contextcheck // a visit has its own
		}
	}
}

// acting serves what changes something to those who may do so.
func (c *Console) acting(serve func(*visit) error) http.HandlerFunc {
	return c.operators(func(v *visit) error {
		if !v.acts {
			return refusal{http.StatusForbidden, "error.read_only"}
		}
		return serve(v)
	})
}

// operators serves a page to those who may come in.
func (c *Console) operators(serve func(*visit) error) http.HandlerFunc {
	return c.anybody(func(v *visit) error {
		if v.person != "" {
			return serve(v)
		}
		back := Root
		if v.reads() {
			back = v.r.URL.RequestURI()
		}
		v.redirect(Root + "/login?" + url.Values{"next": {back}}.Encode())
		return nil
	})
}

// locale tells things in the visitor's language and by the visitor's clock.
func (v *visit) locale() i18n.Locale {
	return i18n.Locale{Language: v.language, Zone: v.zone}
}

// chooseZone is the browser's time zone, or else UTC.
func (v *visit) chooseZone() *time.Location {
	if cookie, err := v.r.Cookie(zoneCookie); err == nil && cookie.Value != "Local" {
		if zone, err := time.LoadLocation(cookie.Value); err == nil {
			return zone
		}
	}
	return time.UTC
}

func (v *visit) reads() bool { return reads(v.r) }

func reads(r *http.Request) bool { return r.Method == http.MethodGet || r.Method == http.MethodHead }

// identify finds out who it is: the person that the proxy names, or the one
// who logged in.
func (v *visit) identify() {
	if v.person = v.Access.person(v.r); v.person != "" {
		v.acts = v.Access.acts(v.person)
		return
	}
	cookie, err := v.r.Cookie(cookieName(v.r, sessionCookie))
	if err != nil {
		return
	}
	for _, login := range v.logins {
		if found, ok := login.read(cookie.Value, time.Now()); ok {
			v.session, v.person, v.login, v.acts = found, found.Name, login, login.acts
		}
	}
}

// refusal is an answer of its own: a status and the text that tells why.
type refusal struct {
	status int
	text   string
}

func (r refusal) Error() string { return r.text }

// readForm reads a form that a page of ours was sent from, and refuses any
// other: a browser tells where a request comes from, and the form repeats a
// cookie that no other site can read or set.
func (v *visit) readForm() error {
	cookie, err := v.r.Cookie(cookieName(v.r, formCookie))
	if err == nil && len(cookie.Value) >= 26 {
		v.formToken = cookie.Value
	}
	if v.reads() {
		if v.formToken == "" {
			v.formToken = rand.Text()
			http.SetCookie(v.w, cookieFor(v.r, formCookie, v.formToken, 0))
		}
		return nil
	}
	if err := v.cross.Check(v.r); err != nil {
		return refusal{http.StatusForbidden, "error.cross"}
	}
	if err := v.parseForm(); err != nil {
		return err
	}
	v.form = v.r.PostForm
	given := v.form.Get(formField)
	if v.formToken == "" || subtle.ConstantTimeCompare([]byte(given), []byte(v.formToken)) != 1 {
		return refusal{http.StatusForbidden, "error.cross"}
	}
	return nil
}

// page is what every template gets.
type page struct {
	Title    string
	Here     string
	Person   string
	LoggedIn bool
	// Acts tells that the person may refund and resolve.
	Acts bool
	// Zone names the clock that times are shown by.
	Zone      string
	FormToken string
	// Notice is the text for what was done just now.
	Notice string
	// Recovering says that a recovery window is open.
	Recovering bool
	// Other is the address of this page in the other language.
	Other string
	Query string
	// First tells that it is the start page, which has its search box in the middle.
	First bool
	Body  any
}

// render answers with a page.
func (v *visit) render(status int, name, title string, body any) error {
	var out bytes.Buffer
	p := page{
		Title: title, Here: v.r.URL.Path, Person: v.person, LoggedIn: v.login != nil, Acts: v.acts, Zone: v.zone.String(), FormToken: v.formToken,
		Notice: v.takeNotice(), Other: v.inOtherLanguage(), Query: v.r.URL.Query().Get("q"), First: name == "start", Body: body,
	}
	if v.person != "" && status < http.StatusInternalServerError {
		p.Recovering, _ = v.desk.IsRecovering(v.r.Context()) // the page is worth showing without its banner
	}
	if err := v.pages[v.language].render(&out, name, v.locale(), p); err != nil {
		return err
	}
	v.w.Header().Set("Content-Type", "text/html; charset=utf-8")
	v.w.Header().Set("Content-Language", v.language.Tag())
	v.w.Header().Add("Vary", "Accept-Language, Cookie")
	v.w.WriteHeader(status)
	_, _ = out.WriteTo(v.w)
	return nil
}

func (v *visit) redirect(to string) { http.Redirect(v.w, v.r, to, http.StatusSeeOther) }

// say has the next page tell what was done, and goes there.
func (v *visit) say(notice, to string) error {
	http.SetCookie(v.w, cookieFor(v.r, noticeCookie, notice, time.Minute))
	v.changed()
	v.redirect(to)
	return nil
}

// takeNotice is what the page before wanted said.
func (v *visit) takeNotice() string {
	cookie, err := v.r.Cookie(cookieName(v.r, noticeCookie))
	if err != nil {
		return ""
	}
	http.SetCookie(v.w, cookieFor(v.r, noticeCookie, "", -1))
	if said, ok := texts["done."+cookie.Value]; ok {
		return said[v.language]
	}
	return ""
}

// fail answers with a page that says what is wrong.
func (v *visit) fail(status int, name string, args ...any) error {
	return v.render(status, "error", v.text("error.title"), v.text(name, args...))
}

// failed answers where a page could not be made.
func (v *visit) failed(err error) {
	var refused refusal
	var pgErr *pgconn.PgError
	switch {
	case errors.As(err, &refused):
		err = v.fail(refused.status, refused.text)
	case errors.As(err, &pgErr) && pgErr.Code == "42501":
		v.Log.ErrorContext(v.r.Context(), "the console's role may not do this", "error", err)
		err = v.fail(http.StatusInternalServerError, "error.rights")
	default:
		info := httpserver.InfoOf(v.r.Context())
		v.Log.ErrorContext(v.r.Context(), "a page of the console failed", "request_id", info.ID, "error", err)
		err = v.fail(http.StatusServiceUnavailable, "error.database", info.ID)
	}
	if err != nil {
		v.Log.ErrorContext(v.r.Context(), "the console's error page failed", "error", err)
		http.Error(v.w, "internal error", http.StatusInternalServerError)
	}
}
