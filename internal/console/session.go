package console

import (
	"crypto/hmac"
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"time"
)

const (
	sessionLife = 8 * time.Hour
	// pbkdf2Iterations slows down guessing the password from a stolen cookie. It is OWASP's value for HMAC-SHA-256:
	// https://cheatsheetseries.owasp.org/cheatsheets/Password_Storage_Cheat_Sheet.html
	pbkdf2Iterations = 600_000
)

// session is one login. It is stored in a cookie, which is signed with a key derived from the password. Every server
// with the same password therefore accepts the cookie, and changing the password revokes it.
type session struct {
	Name  string `json:"n"`
	Until int64  `json:"u"` // seconds since 1970
	ID    string `json:"i"`
}

// sessions issues and verifies the session tokens for one password.
type sessions struct {
	// canWrite means that this password allows refunding and resolving.
	canWrite bool
	password [sha256.Size]byte
	key      func() ([]byte, error)

	mu sync.Mutex
	// ended has the expiry time of each session that was logged out on this server.
	ended map[string]time.Time
}

func newSessions(password string, canWrite bool) *sessions {
	return &sessions{
		canWrite: canWrite, password: sha256.Sum256([]byte(password)),
		key: sync.OnceValues(func() ([]byte, error) {
			return pbkdf2.Key(sha256.New, password, []byte("payonce console session"), pbkdf2Iterations, sha256.Size)
		}),
		ended: map[string]time.Time{},
	}
}

// matches compares a password in constant time. Like the setting, it loses its surrounding white space.
func (s *sessions) matches(password string) bool {
	sum := sha256.Sum256([]byte(strings.TrimSpace(password)))
	return subtle.ConstantTimeCompare(sum[:], s.password[:]) == 1
}

func (s *sessions) sign(payload string) (string, error) {
	key, err := s.key()
	if err != nil {
		return "", fmt.Errorf("derive the console's session key: %w", err)
	}
	mac := hmac.New(sha256.New, key)
	mac.Write([]byte(payload))
	return base64.RawURLEncoding.EncodeToString(mac.Sum(nil)), nil
}

// begin makes the token of a new session.
func (s *sessions) begin(name string, now time.Time) (string, error) {
	encoded, err := json.Marshal(session{Name: name, Until: now.Add(sessionLife).Unix(), ID: rand.Text()})
	if err != nil {
		return "", fmt.Errorf("begin a console session: %w", err)
	}
	payload := base64.RawURLEncoding.EncodeToString(encoded)
	signature, err := s.sign(payload)
	return payload + "." + signature, err
}

// read returns a token's session if it is authentic, unexpired and not logged out.
func (s *sessions) read(token string, now time.Time) (session, bool) {
	payload, signature, ok := strings.Cut(token, ".")
	if !ok || len(token) > 4096 {
		return session{}, false
	}
	want, err := s.sign(payload)
	if err != nil || subtle.ConstantTimeCompare([]byte(signature), []byte(want)) != 1 {
		return session{}, false
	}
	decoded, err := base64.RawURLEncoding.DecodeString(payload)
	if err != nil {
		return session{}, false
	}
	var found session
	if err := json.Unmarshal(decoded, &found); err != nil || now.Unix() >= found.Until {
		return session{}, false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	_, over := s.ended[found.ID]
	return found, !over
}

// end logs a session out on this server only.
func (s *sessions) end(ending session, now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for id, until := range s.ended {
		if now.After(until) {
			delete(s.ended, id)
		}
	}
	s.ended[ending.ID] = time.Unix(ending.Until, 0)
}

// sessionCookie is the cookie's name without the __Host- prefix.
const sessionCookie = "payonce_console"

// cookieFor builds a console cookie. If its lifetime is zero, the cookie lasts until the browser closes. If the
// lifetime is negative, the cookie is deleted.
//
// The cookie's name starts with "__Host-", which tells browsers not to let other hosts in the domain set it. Browsers
// accept such a name only over TLS, so the prefix is omitted on a loopback address.
func cookieFor(r *http.Request, name, value string, life time.Duration) *http.Cookie {
	cookie := &http.Cookie{ //nolint:gosec // Secure is off only on a loopback address
		Name: cookieName(r, name), Value: value, Path: "/", MaxAge: int(life.Seconds()), HttpOnly: true,
		Secure: !onLoopback(r), SameSite: http.SameSiteStrictMode,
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
