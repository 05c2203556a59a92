//go:build slow

// Package middleware_test runs one suite over HTTP against a small shop in each
// web framework, with the middleware that a user copies from here.
package middleware_test

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"mime"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/lab/pgtest"
)

func TestMain(m *testing.M) { pgtest.Main(m) }

func TestMiddlewares(t *testing.T) {
	t.Parallel()
	db, psp := newDatabase(t), newProvider(t)
	t.Run("each", func(t *testing.T) {
		for _, of := range languages() {
			t.Run(of.name, func(t *testing.T) {
				t.Parallel()
				suite(t, of, db, psp)
			})
		}
	})
}

func suite(t *testing.T, of language, db *database, psp *provider) {
	s := open(t, of, db, psp)
	for name, check := range map[string]func(*testing.T, *shop){
		"FF-01 fifty requests with one key are one charge": fifty,
		"FF-54 a double click":                             doubleClick,
		"FF-54 a claim in an open transaction":             openClaim,
		"FF-13 a key with another request is refused":      mismatch,
		"FF-16 a replay is the same to the byte":           toTheByte,
		"FF-15 headers that stay true are stored":          storedHeaders,
		"FF-18 a large answer":                             largeAnswer,
		"a header with U+0000":                             zeroInAHeader,
		"FF-19 failures before and after the charge":       failures,
		"FF-20 the client hangs up":                        clientGone,
		"a body that is too large":                         oversize,
		"keys that are none":                               badKeys,
		"the lease lives as long as the work":              longWork,
		"a key of another language":                        sameKeys,
		"FF-33 a claim that the standby may lack":          cancelledWait,
	} {
		t.Run(name, func(t *testing.T) { check(t, s) })
	}
	t.Run("FF-05 FF-53 kill -9 before, during and after the charge", func(t *testing.T) { killed(t, s) })
}

// client ends a request that hangs, for the sake of a clear failure.
var client = http.Client{Timeout: time.Minute}

// answer is what a client got.
type answer struct {
	status int
	header http.Header
	body   string
}

func (a answer) replayed() bool { return a.header.Get("Idempotency-Replayed") == "true" }

func (s *shop) send(ctx context.Context, method, path string, body io.Reader, keys ...string) (answer, error) {
	request, err := http.NewRequestWithContext(ctx, method, s.url+path, body)
	if err != nil {
		return answer{}, err
	}
	request.Header.Set("Content-Type", "application/json")
	request.Header["Idempotency-Key"] = keys
	response, err := client.Do(request)
	if err != nil {
		return answer{}, err
	}
	defer func() { _ = response.Body.Close() }()
	content, err := io.ReadAll(response.Body)
	return answer{response.StatusCode, response.Header, string(content)}, err
}

// charge asks for an order of the amount that its number names.
func (s *shop) charge(t *testing.T, order string, keys ...string) answer {
	t.Helper()
	got, err := s.send(t.Context(), http.MethodPost, "/charges", strings.NewReader(`{"order_id": "`+order+`"}`), keys...)
	require.NoError(t, err)
	return got
}

// chargeUntilDone tries again, as a client does, until nobody is at work any more.
func (s *shop) chargeUntilDone(t *testing.T, order, key string) (got answer) {
	t.Helper()
	require.Eventually(t, func() bool {
		got = s.charge(t, order, key)
		if got.status == http.StatusConflict {
			require.NotEmpty(t, got.header.Get("Retry-After"))
		}
		return got.status != http.StatusConflict
	}, time.Minute, 100*time.Millisecond)
	return got
}

// within waits for the provider to be asked.
func within(t *testing.T, asked <-chan struct{}) {
	t.Helper()
	select {
	case <-asked:
	case <-time.After(30 * time.Second):
		require.Fail(t, "nobody asked the provider")
	}
}

// common are the answers to requests that every shop gets: whichever is first does
// the work, and the others, in their languages, replay it.
var common sync.Map

func sameKeys(t *testing.T, s *shop) {
	for _, request := range [][3]string{
		{http.MethodPost, "/charges", `{"order_id": "common"}`},
		{http.MethodPut, "/echo?", "an empty query"},
		{http.MethodPut, "/echo?b=%2F%c3%a9+x&a=&a=1", "a long one"},
	} {
		var got answer
		require.Eventually(t, func() bool {
			var err error
			got, err = s.send(t.Context(), request[0], request[1], strings.NewReader(request[2]), `"common \" \\ `+request[1]+`"`)
			return err == nil && got.status != http.StatusConflict
		}, time.Minute, 100*time.Millisecond)
		require.Less(t, got.status, 300, got.body)
		first, found := common.LoadOrStore(request[1], got)
		require.Equal(t, found, got.replayed())
		require.Equal(t, first.(answer).body, got.body)
		require.Equal(t, mediaType(t, first.(answer)), mediaType(t, got))
	}
	require.Equal(t, 1, s.psp.charged("common"))
}

// mediaType is the Content-Type in one spelling: Tomcat writes the space before
// charset in some versions, and not in others.
func mediaType(t *testing.T, a answer) string {
	name, parameters, err := mime.ParseMediaType(a.header.Get("Content-Type"))
	require.NoError(t, err)
	return mime.FormatMediaType(name, parameters)
}

func fifty(t *testing.T, s *shop) {
	order := uuid.NewString()
	answers := make([]answer, 50)
	var all sync.WaitGroup
	for i := range answers {
		all.Go(func() { answers[i] = s.charge(t, order, order) })
	}
	all.Wait()
	var done string
	for _, got := range answers {
		// 503: no connection was free in time, and nothing was begun.
		require.Contains(t, []int{http.StatusCreated, http.StatusConflict, http.StatusServiceUnavailable}, got.status, got.body)
		if got.status == http.StatusCreated {
			done = got.body
		}
	}
	require.NotEmpty(t, done)
	for _, got := range answers {
		if got.status == http.StatusCreated {
			require.Equal(t, done, got.body)
		}
	}
	require.Equal(t, 1, s.psp.charged(order))
}

// lockName makes the transactions that meet a name wait until unlock, and wait
// tells when so many of them do.
func lockName(t *testing.T, s *shop, name string) (wait func(many int), unlock func()) {
	admin := s.db.Conn(t)
	_, err := admin.Exec(t.Context(), `SELECT pg_advisory_lock(hashtext($1))`, name)
	require.NoError(t, err)
	wait = func(many int) {
		require.Eventually(t, func() bool {
			var waiting int
			err := admin.QueryRow(t.Context(), `SELECT count(*) FROM pg_locks WHERE locktype = 'advisory' AND NOT granted
				AND objid::bigint = hashtext($1)::bigint & 4294967295`, name).Scan(&waiting)
			return err == nil && waiting == many
		}, time.Minute, 50*time.Millisecond, name)
	}
	return wait, func() {
		_, err := admin.Exec(t.Context(), `SELECT pg_advisory_unlock_all()`)
		require.NoError(t, err)
	}
}

// doubleClick lets two claims of a key begin before either is there. Under the role's
// repeatable read the database refuses one of them, which the client must not notice.
func doubleClick(t *testing.T, s *shop) {
	order := uuid.NewString()
	wait, unlock := lockName(t, s, "claim "+order)
	answers := make([]answer, 2)
	var both sync.WaitGroup
	defer both.Wait()
	defer unlock()
	for i := range answers {
		both.Go(func() { answers[i] = s.charge(t, order, order) })
	}
	wait(2)
	unlock()
	both.Wait()
	for _, got := range answers {
		require.Contains(t, []int{http.StatusCreated, http.StatusConflict}, got.status, got.body)
	}
	require.Equal(t, 1, s.psp.charged(order))
}

// openClaim: another program claims the key in a transaction that outlasts lock_timeout.
func openClaim(t *testing.T, s *shop) {
	order := "open-" + uuid.NewString()
	other, err := s.db.Conn(t).Begin(t.Context())
	require.NoError(t, err)
	_, err = other.Exec(t.Context(), `SELECT guard.claim('shop', $1, 'POST /charges', sha256(''))`, order)
	require.NoError(t, err)
	got := s.charge(t, order, order)
	require.NoError(t, other.Rollback(t.Context()))
	require.Equal(t, http.StatusConflict, got.status, got.body)
	require.Equal(t, "1", got.header.Get("Retry-After"))
	require.Equal(t, http.StatusCreated, s.charge(t, order, order).status)
	require.Equal(t, 1, s.psp.charged(order))
}

func mismatch(t *testing.T, s *shop) {
	order, other := uuid.NewString(), uuid.NewString()
	asked, letGo := s.psp.will(order, hangs)
	var first answer
	var all sync.WaitGroup
	defer all.Wait()
	defer letGo()
	all.Go(func() { first = s.charge(t, order, order) })
	within(t, asked)
	busy := s.charge(t, order, order)
	require.Equal(t, http.StatusConflict, busy.status)
	require.Equal(t, "1", busy.header.Get("Retry-After"))
	require.Equal(t, http.StatusUnprocessableEntity, s.charge(t, other, order).status, "while the first is at work")
	letGo()
	all.Wait()
	require.Equal(t, http.StatusCreated, first.status, first.body)
	require.Equal(t, http.StatusUnprocessableEntity, s.charge(t, other, order).status)
	elsewhere, err := s.send(t.Context(), http.MethodPut, "/echo", strings.NewReader(`{"order_id": "`+order+`"}`), order)
	require.NoError(t, err)
	require.Equal(t, http.StatusUnprocessableEntity, elsewhere.status, "the same body at another path")
	require.Zero(t, s.psp.charged(other))
	require.True(t, s.charge(t, order, `"`+order+`"`).replayed(), "a key in quotes is the same key")

	// What counts are the bytes, neither their text nor what they mean.
	for _, bodies := range [][2]string{{"\xff", "\xfe"}, {`{"a":1}`, `{"a": 1}`}} {
		key := uuid.NewString()
		for i, status := range []int{http.StatusOK, http.StatusUnprocessableEntity} {
			got, err := s.send(t.Context(), http.MethodPut, "/echo", strings.NewReader(bodies[i]), key)
			require.NoError(t, err)
			require.Equal(t, status, got.status, "%q", bodies[i])
		}
	}
}

func toTheByte(t *testing.T, s *shop) {
	every := make([]byte, 256)
	for i := range every {
		every[i] = byte(i)
	}
	for name, body := range map[string][]byte{"every byte": every, "no byte": {}, "much": bytes.Repeat(every, 4000)} {
		// An unknown length makes the client send the body in chunks.
		for _, reader := range []func() io.Reader{
			func() io.Reader { return bytes.NewReader(body) },
			func() io.Reader { return io.MultiReader(bytes.NewReader(body)) },
		} {
			key := uuid.NewString()
			for _, replayed := range []bool{false, true} {
				got, err := s.send(t.Context(), http.MethodPut, "/echo?a=%41&b=", reader(), key)
				require.NoError(t, err)
				require.Equal(t, http.StatusOK, got.status, got.body)
				require.True(t, string(body) == got.body, name)
				require.Equal(t, "application/octet-stream", got.header.Get("Content-Type"))
				require.Equal(t, replayed, got.replayed())
			}
		}
	}
}

func storedHeaders(t *testing.T, s *shop) {
	order := uuid.NewString()
	first, again := s.charge(t, order, order), s.charge(t, order, order)
	require.Equal(t, http.StatusCreated, first.status, first.body)
	require.False(t, first.replayed())
	require.True(t, again.replayed())
	require.Equal(t, first.body, again.body)
	require.Equal(t, first.status, again.status)
	require.Equal(t, "/trades/"+order, again.header.Get("Location"))
	require.Equal(t, first.header.Get("Content-Type"), again.header.Get("Content-Type"))
	require.NotEmpty(t, first.header.Get("Set-Cookie"))
	require.Empty(t, again.header.Get("Set-Cookie"), "a cookie is for one client at one time")
}

// zeroInAHeader: PostgreSQL stores no U+0000. An answer that has one is stored
// without it, rather than refused when the work is done.
func zeroInAHeader(t *testing.T, s *shop) {
	if s.name == "express" {
		t.Skip("Node.js lets no handler set such a header")
	}
	key := uuid.NewString()
	ask := func() (answer, error) {
		return s.send(t.Context(), http.MethodPut, "/echo?tag=a%00b", strings.NewReader("body"), key)
	}
	_, _ = ask() // this client may refuse the header too
	got, err := ask()
	require.NoError(t, err)
	require.Equal(t, http.StatusOK, got.status, got.body)
	require.True(t, got.replayed())
	require.Equal(t, "ab", got.header.Get("ETag"))
}

func largeAnswer(t *testing.T, s *shop) {
	order := uuid.NewString()
	ask := func() answer {
		got, err := s.send(t.Context(), http.MethodPost, "/charges",
			strings.NewReader(`{"order_id": "`+order+`", "padding": 2000000}`), order)
		require.NoError(t, err)
		return got
	}
	first := ask()
	require.Equal(t, http.StatusCreated, first.status)
	require.Greater(t, len(first.body), 2_000_000)
	again := ask()
	require.Equal(t, http.StatusConflict, again.status)
	require.Contains(t, again.body, "answer_not_stored")
	require.Equal(t, "application/problem+json", again.header.Get("Content-Type"))
	require.Equal(t, 1, s.psp.charged(order))
}

func failures(t *testing.T, s *shop) {
	order := uuid.NewString()
	s.psp.will(order, refuses)
	got := s.charge(t, order, order)
	require.Equal(t, http.StatusServiceUnavailable, got.status, got.body)
	var left int
	require.NoError(t, s.db.Conn(t).QueryRow(t.Context(), `SELECT count(*) FROM guard.inspect('shop', $1)`, order).Scan(&left))
	require.Zero(t, left, "the key is free at once")
	require.Equal(t, http.StatusCreated, s.charge(t, order, order).status)
	require.Equal(t, 1, s.psp.charged(order))

	order = uuid.NewString()
	s.psp.will(order, breaks)
	require.Equal(t, http.StatusInternalServerError, s.charge(t, order, order).status)
	again := s.charge(t, order, order)
	require.Equal(t, http.StatusCreated, again.status, again.body)
	require.False(t, again.replayed())
	require.Equal(t, 1, s.psp.charged(order), "the retry asked the provider first")
}

// cancelled are the waits that were ended: a second time would end the next
// statement of the connection.
var cancelled sync.Map

func cancelWaits(t *testing.T, admin *pgx.Conn) {
	t.Helper()
	rows, err := admin.Query(t.Context(), `SELECT pid || ' ' || query_start FROM pg_stat_activity WHERE wait_event = 'SyncRep'`)
	require.NoError(t, err)
	waits, err := pgx.CollectRows(rows, pgx.RowTo[string])
	require.NoError(t, err)
	for _, wait := range waits {
		if _, before := cancelled.LoadOrStore(wait, true); !before {
			_, err := admin.Exec(t.Context(), `SELECT pg_cancel_backend(split_part($1, ' ', 1)::int)`, wait)
			require.NoError(t, err)
		}
	}
}

// cancelledWait ends a claim's wait for the standby, as an administrator may: the
// claim stands on one server, and the client is told to come back.
func cancelledWait(t *testing.T, s *shop) {
	order, admin := uuid.NewString(), s.db.Conn(t)
	_, err := admin.Exec(t.Context(), `INSERT INTO public.waits VALUES ($1)`, order)
	require.NoError(t, err)
	answered := make(chan answer, 1)
	go func() {
		got, err := s.send(t.Context(), http.MethodPost, "/charges", strings.NewReader(`{"order_id": "`+order+`"}`), order)
		got.body += fmt.Sprint(err)
		answered <- got
	}()
	var got answer
	require.Eventually(t, func() bool {
		cancelWaits(t, admin)
		select {
		case got = <-answered:
			return true
		default:
			return false
		}
	}, time.Minute, 50*time.Millisecond)
	require.Equal(t, http.StatusServiceUnavailable, got.status, got.body)
	require.Contains(t, got.body, "database_unavailable")
	require.NotEmpty(t, got.header.Get("Retry-After"))
	require.Zero(t, s.psp.charged(order))

	_, err = admin.Exec(t.Context(), `DELETE FROM public.waits WHERE key = $1`, order)
	require.NoError(t, err)
	require.Eventually(t, func() bool {
		cancelWaits(t, admin) // to free the key is a commit too
		var open bool
		err := admin.QueryRow(t.Context(), `SELECT EXISTS (SELECT FROM guard.inspect('shop', $1) WHERE state IN ('held', 'in_doubt'))`, order).Scan(&open)
		return err == nil && !open
	}, time.Minute, 50*time.Millisecond, "the key is free: nothing was begun")
	require.Equal(t, http.StatusCreated, s.charge(t, order, order).status)
	require.Equal(t, 1, s.psp.charged(order))
}

func clientGone(t *testing.T, s *shop) {
	order := uuid.NewString()
	asked, letGo := s.psp.will(order, hangs)
	ctx, hangUp := context.WithCancel(t.Context())
	var caller sync.WaitGroup
	caller.Go(func() {
		_, err := s.send(ctx, http.MethodPost, "/charges", strings.NewReader(`{"order_id": "`+order+`"}`), order)
		require.ErrorIs(t, err, context.Canceled)
	})
	within(t, asked)
	hangUp()
	caller.Wait()
	require.Equal(t, http.StatusConflict, s.charge(t, order, order).status)
	letGo()
	got := s.chargeUntilDone(t, order, order)
	require.Equal(t, http.StatusCreated, got.status, got.body)
	require.True(t, got.replayed(), "the work went on without its client")
	require.Equal(t, 1, s.psp.charged(order))
}

func oversize(t *testing.T, s *shop) {
	for name, length := range map[string]string{
		"announced": "Content-Length: 600000000\r\n\r\n",
		"in chunks": "Transfer-Encoding: chunked\r\n\r\n",
	} {
		conn, err := (&net.Dialer{}).DialContext(t.Context(), "tcp", "127.0.0.1:"+s.port)
		require.NoError(t, err)
		_, err = fmt.Fprintf(conn, "PUT /echo HTTP/1.1\r\nHost: shop\r\nIdempotency-Key: %s\r\n%s", uuid.NewString(), length)
		require.NoError(t, err)
		if name == "in chunks" {
			go func() {
				part := strings.Repeat("x", 1<<16)
				for range 64 {
					if _, err := fmt.Fprintf(conn, "%x\r\n%s\r\n", len(part), part); err != nil {
						return
					}
				}
			}()
		}
		require.NoError(t, conn.SetDeadline(time.Now().Add(30*time.Second)))
		response, err := http.ReadResponse(bufio.NewReader(conn), nil)
		require.NoError(t, err, name)
		require.Equal(t, http.StatusRequestEntityTooLarge, response.StatusCode, name)
		require.NoError(t, response.Body.Close())
		require.NoError(t, conn.Close())
	}
}

func badKeys(t *testing.T, s *shop) {
	long := strings.Repeat("k", 255)
	for name, test := range map[string]struct {
		keys []string
		code string
	}{
		"none":                      {code: "idempotency_key_missing"},
		"two":                       {keys: []string{"a", "b"}, code: "idempotency_key_repeated"},
		"two equal ones":            {keys: []string{"a", "a"}, code: "idempotency_key_repeated"},
		"empty":                     {keys: []string{""}, code: "idempotency_key_invalid"},
		"empty, quoted":             {keys: []string{`""`}, code: "idempotency_key_invalid"},
		"256 characters":            {keys: []string{long + "k"}, code: "idempotency_key_invalid"},
		"not ASCII":                 {keys: []string{"schlüssel"}, code: "idempotency_key_invalid"},
		"quote not closed":          {keys: []string{`"abc`}, code: "idempotency_key_invalid"},
		"something after the quote": {keys: []string{`"a", "b"`}, code: "idempotency_key_invalid"},
		"unknown escape":            {keys: []string{`"a\n"`}, code: "idempotency_key_invalid"},
	} {
		order := uuid.NewString()
		got := s.charge(t, order, test.keys...)
		require.Equal(t, http.StatusBadRequest, got.status, name)
		require.Equal(t, "application/problem+json", got.header.Get("Content-Type"), name)
		require.Contains(t, got.body, test.code, name)
		require.Zero(t, s.psp.charged(order), name)
	}
	require.Equal(t, http.StatusCreated, s.charge(t, uuid.NewString(), uuid.NewString()+long[:200]).status)

	order := uuid.NewString()
	conn, err := (&net.Dialer{}).DialContext(t.Context(), "tcp", "127.0.0.1:"+s.port)
	require.NoError(t, err)
	defer func() { _ = conn.Close() }()
	body := `{"order_id": "` + order + `"}`
	_, err = fmt.Fprintf(conn, "POST /charges HTTP/1.1\r\nHost: shop\r\nContent-Type: application/json\r\n"+
		"Idempotency-Key: a\x00b\r\nContent-Length: %d\r\n\r\n%s", len(body), body)
	require.NoError(t, err)
	response, err := http.ReadResponse(bufio.NewReader(conn), nil)
	require.NoError(t, err)
	require.Equal(t, http.StatusBadRequest, response.StatusCode, "U+0000 in a header")
	require.NoError(t, response.Body.Close())
	require.Zero(t, s.psp.charged(order))
}

func longWork(t *testing.T, s *shop) {
	order := uuid.NewString()
	asked, letGo := s.psp.will(order, hangs)
	var caller sync.WaitGroup
	defer caller.Wait()
	defer letGo()
	caller.Go(func() { require.Equal(t, http.StatusCreated, s.charge(t, order, order).status) })
	within(t, asked)
	admin := s.db.Conn(t)
	require.Eventually(t, func() bool {
		var open bool
		err := admin.QueryRow(t.Context(), `SELECT EXISTS (SELECT FROM pg_stat_activity
			WHERE state = 'idle in transaction' AND query LIKE '%guard.%')`).Scan(&open)
		return err == nil && !open
	}, 30*time.Second, 20*time.Millisecond, "idle_in_transaction_session_timeout would end the claim")
	require.Eventually(t, func() bool {
		var extended bool
		err := admin.QueryRow(t.Context(), `SELECT now() > locked_at + $1::interval AND state = 'held'
			FROM guard.inspect('shop', $2)`, lease+" seconds", order).Scan(&extended)
		return err == nil && extended
	}, time.Minute, 100*time.Millisecond, "held for longer than its first lease")
	require.Equal(t, http.StatusConflict, s.charge(t, order, order).status)
	letGo()
	caller.Wait()
	require.Equal(t, 1, s.psp.charged(order))
}

// killed kills the web server with a request at each point of its way at once:
// before the provider charged, after it charged, and when the shop's own
// transaction, which it opened for the request, is about to commit.
func killed(t *testing.T, s *shop) {
	before, during, after := uuid.NewString(), uuid.NewString(), uuid.NewString()
	beforeAsked, letGoBefore := s.psp.will(before, hangs)
	duringAsked, letGoDuring := s.psp.will(during, isSilent)
	defer letGoBefore()
	defer letGoDuring()
	waitForCommit, letCommit := lockName(t, s, after)

	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var clients sync.WaitGroup
	for _, order := range []string{before, during, after} {
		clients.Go(func() {
			got, err := s.send(ctx, http.MethodPost, "/charges", strings.NewReader(`{"order_id": "`+order+`"}`), order)
			require.Error(t, err, "no answer leaves before its work is committed: %v", got)
		})
	}
	within(t, beforeAsked)
	within(t, duringAsked)
	waitForCommit(1)
	s.kill()
	clients.Wait()
	letCommit()
	s.start()

	admin := s.db.Conn(t)
	for _, order := range []string{before, during, after} {
		got := s.chargeUntilDone(t, order, order)
		require.Equal(t, http.StatusCreated, got.status, got.body)
		require.Equal(t, 1, s.psp.charged(order))
		var orders int
		require.NoError(t, admin.QueryRow(t.Context(), `SELECT count(*) FROM public.orders WHERE order_id = $1`, order).Scan(&orders))
		require.Equal(t, 1, orders)
	}
}
