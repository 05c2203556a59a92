package console

import (
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/golang-jwt/jwt/v5"
)

const (
	sessionLife = 8 * time.Hour
	// pbkdf2Iterations slows down guessing the password from a stolen cookie. It is OWASP's value for HMAC-SHA-256:
	// https://cheatsheetseries.owasp.org/cheatsheets/Password_Storage_Cheat_Sheet.html
	pbkdf2Iterations = 600_000
)

// session is one login. It is stored in a cookie, which is signed with a key derived from the password. Every server
// with the same password therefore accepts the cookie, and changing the password revokes it.
type session = jwt.RegisteredClaims

// sessions issues and verifies the session tokens for one password.
type sessions struct {
	// canWrite means that this password allows refunding and resolving.
	canWrite bool
	password [sha256.Size]byte
	key      func() ([]byte, error)
}

func newSessions(password string, canWrite bool) *sessions {
	return &sessions{
		canWrite: canWrite, password: sha256.Sum256([]byte(password)),
		key: sync.OnceValues(func() ([]byte, error) {
			return pbkdf2.Key(sha256.New, password, []byte("payonce console session"), pbkdf2Iterations, sha256.Size)
		}),
	}
}

// matches compares a password in constant time. Like the setting, it loses its surrounding white space.
func (s *sessions) matches(password string) bool {
	sum := sha256.Sum256([]byte(strings.TrimSpace(password)))
	return subtle.ConstantTimeCompare(sum[:], s.password[:]) == 1
}

// begin makes the token of a new session.
func (s *sessions) begin(name string, now time.Time) (string, error) {
	key, err := s.key()
	if err != nil {
		return "", fmt.Errorf("derive the console's session key: %w", err)
	}
	begun := session{Subject: name, ExpiresAt: jwt.NewNumericDate(now.Add(sessionLife)), ID: rand.Text()}
	return jwt.NewWithClaims(jwt.SigningMethodHS256, begun).SignedString(key)
}

// read returns a token's session if it is authentic and unexpired.
func (s *sessions) read(token string, now time.Time) (found session, ok bool) {
	_, err := jwt.ParseWithClaims(token, &found, func(*jwt.Token) (any, error) { return s.key() },
		jwt.WithValidMethods([]string{jwt.SigningMethodHS256.Name}), jwt.WithExpirationRequired(),
		jwt.WithTimeFunc(func() time.Time { return now }))
	return found, err == nil
}

// A logout is a key of the guard, so every server sees it, and the purge deletes it when the session has expired.
const (
	logOutSQL      = `SELECT guard.once(p_scope => 'console/logout', p_key => $1::text, p_ttl => $2::interval)`
	isLoggedOutSQL = `SELECT EXISTS (SELECT FROM guard.inspect(p_scope => 'console/logout', p_key => $1::text))`
)

// sessionCookie is the cookie's name without the __Host- prefix.
const sessionCookie = "payonce_console"

// cookieFor builds a console cookie. If its lifetime is zero, the cookie lasts until the browser closes. If the
// lifetime is negative, the cookie is deleted.
//
// The cookie's name starts with "__Host-", which tells browsers not to let other hosts in the domain set it. Browsers
// accept such a name only over TLS, so the prefix is omitted on a loopback address. A gateway may send such an address
// as Host, so a form's Origin also decides whether the cookie is Secure.
func cookieFor(r *http.Request, name, value string, life time.Duration) *http.Cookie {
	isSecure := !onLoopback(r) || strings.HasPrefix(r.Header.Get("Origin"), "https:")
	cookie := &http.Cookie{ //nolint:gosec // Secure is off only on a loopback address
		Name: cookieName(r, name), Value: value, Path: "/", MaxAge: int(life.Seconds()), HttpOnly: true,
		Secure: isSecure, SameSite: http.SameSiteStrictMode,
	}
	if life < 0 {
		cookie.MaxAge = -1
	}
	return cookie
}

func cookieName(r *http.Request, name string) string {
	if onLoopback(r) {
		return name
	}
	return "__Host-" + name
}
