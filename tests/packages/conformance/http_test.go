//go:build slow && unix

package conformance_test

import (
	"bufio"
	"encoding/json"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/httpserver"
	"github.com/payonce/payonce/internal/proxy"
)

func checkReplay(t *testing.T, s *target) {
	r := newRequest("/charges")
	first, again := s.expect(t, r, "201"), s.expect(t, r, "201 replay")
	require.JSONEq(t, `{"padding":"","order_id":"`+r.id+`"}`, first.body)
	require.Equal(t, first.body, again.body)
	for _, name := range []string{"Location", "Content-Type", "Content-Disposition", "Access-Control-Allow-Origin"} {
		require.Len(t, again.header.Values(name), 1, name)
		require.Equal(t, first.header.Get(name), again.header.Get(name))
	}
	require.NotEmpty(t, first.header.Get("Set-Cookie"))
	require.Empty(t, again.header.Get("Set-Cookie"))
	require.Len(t, s.psp.charges(r.id), 1)
	s.expect(t, newRequest("/capture").withBody(""), "204", "204 replay")
}

func checkBytes(t *testing.T, s *target) {
	every := make([]byte, 256)
	for i := range every {
		every[i] = byte(i)
	}
	for _, repeats := range []int{0, 1, 4096} {
		for _, chunked := range []bool{false, true} {
			r := newRequest("/echo?a=%41&b=").withBody(strings.Repeat(string(every), repeats))
			r.chunked = chunked
			for _, summary := range []string{"200", "200 replay"} {
				require.True(t, s.expect(t, r, summary).body == r.body, "%d bytes", len(r.body))
			}
		}
	}
}

func checkScopes(t *testing.T, s *target) {
	r := newRequest("/charges")
	s.expect(t, r, "201")
	s.expect(t, r.with("Authorization", "Bearer bob"), "201", "201 replay")
	s.send(t.Context(), r.with("Authorization")).expect(t, "401", "400 scope_missing")
	require.Len(t, slices.Compact(s.psp.charges(r.id)), 2, "each caller has a downstream key of its own")
	s.expect(t, newRequest("/unscoped"), "400 scope_missing")
}

// checkProblem compares a package's problem response with the one that the payonce server sends for the same code.
func checkProblem(t *testing.T, s *target, got response) {
	t.Helper()
	var known []httpserver.Problem
	for _, kind := range slices.Concat(httpserver.Kinds(), proxy.Kinds()) {
		known = append(known, kind.Detail(got.problem.Detail))
	}
	require.Contains(t, known, got.problem)
	require.NotEqual(t, httpserver.RetryNewKey, got.problem.Retry, "obeying retry must never repeat work")
	if !s.isProxy() {
		require.NotEmpty(t, got.problem.Detail)
		require.Equal(t, "*", got.header.Get("Access-Control-Allow-Origin"))
	}
}

func checkKeys(t *testing.T, s *target) {
	r := newRequest("/capture")
	checkProblem(t, s, s.expect(t, r.with("Idempotency-Key"), "400 idempotency_key_missing"))
	checkProblem(t, s, s.expect(t, r.with("Idempotency-Key", "a", "a"), "400 idempotency_key_repeated"))
	for _, key := range []string{
		"", `""`, strings.Repeat("k", 256), `"` + strings.Repeat("k", 6000) + `"`, "schlüssel", `"abc`, `"a", "b"`, `"a\n"`,
		`"a";`, `"a";V=1`, `"a";v=`, `"a" ;v=1`, `"a";v=1, "b"`, `"a"` + strings.Repeat(";v", 3000),
	} {
		checkProblem(t, s, s.expect(t, r.with("Idempotency-Key", key), "400 idempotency_key_invalid"))
	}
	// A quoted key may be followed by parameters such as ;v=1, which are ignored. In an unquoted key, the same text is
	// part of the key.
	s.expect(t, r.with("Idempotency-Key", `"`+r.id+`";v=1`), "204")
	s.expect(t, r, "204 replay")
	s.expect(t, r.with("Idempotency-Key", `"`+r.id+`";a; b=?0;c="x;\"";d=t/1;e=:YQ==:;f=-1.5;g=@1;h=%"%c3%a9"`), "204 replay")
	s.expect(t, r.with("Idempotency-Key", r.id+";v=1"), "204")
	// Any key of printable characters must mean the same with and without quotes.
	random := rand.New(rand.NewPCG(1, 2))
	for _, length := range []int{0, 1, 7, 40, 100, 253} {
		key := "k"
		for range length {
			key += string(rune(' ' + random.IntN(95)))
		}
		s.expect(t, r.with("Idempotency-Key", key+`\`), "204")
		s.expect(t, r.with("Idempotency-Key", strconv.Quote(key+`\`)), "204 replay")
	}
}

func checkReusedKey(t *testing.T, s *target) {
	r, other := newRequest("/charges"), newRequest("/charges")
	finish := s.sendPaused(t.Context(), t, r)
	busy := s.sendDuplicate(t.Context(), r).expect(t, "409 key_in_progress")
	checkProblem(t, s, busy)
	require.Equal(t, "1", busy.header.Get("Retry-After"))
	s.expect(t, r.withBody(other.body), "422 key_reused")
	finish().expect(t, "201")
	for _, changed := range []request{r.withBody(other.body), r.withPath("/echo"), r.withPath("/charges?a")} {
		checkProblem(t, s, s.expect(t, changed, "422 key_reused"))
	}
	require.Empty(t, s.psp.charges(other.id))

	r = newRequest("/echo?q=" + strings.Repeat("x", 2100)).withBody("\xff")
	s.expect(t, r, "200", "200 replay")
	s.expect(t, r.withPath(r.path+"y"), "422 key_reused")
	s.expect(t, r.withBody("\xfe"), "422 key_reused")
}

func checkStatuses(t *testing.T, s *target) {
	const doubt = "409 outcome_unknown"
	retries := map[int]string{
		307: "307 replay", 308: "308 replay", 503: "201", 403: "403 replay",
		401: doubt, 408: doubt, 425: doubt, 429: doubt, 500: doubt, 502: doubt,
	}
	if s.isProxy() { // Its service authenticates and limits requests behind it.
		retries[401], retries[425], retries[429] = "201", "201", "201"
	}
	for status, retry := range retries {
		r, first := newRequest("/charges"), strconv.Itoa(status)
		if s.isProxy() && retry == doubt {
			first = "502 outcome_unknown"
		}
		s.psp.respondWith(r.id, status)
		s.expect(t, r, first, retry)
		keys := s.psp.charges(r.id)
		require.Equal(t, retry == "201", len(keys) == 2, status)
		require.Len(t, slices.Compact(keys), 1, "a retry has the same downstream key")
		require.Regexp(t, `^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$`, keys[0])
	}
	r := newRequest("/recovering")
	s.psp.respondWith(r.id, 500)
	s.send(t.Context(), r).expect(t, "500", "502 outcome_unknown")
	s.expect(t, r, "201", "201 replay")
	require.Len(t, s.psp.charges(r.id), 1)
}

func checkUploads(t *testing.T, s *target) {
	r := newRequest("/uploads")
	require.Equal(t, "a\xff", s.expect(t, r.withFile("first", "a\xff"), "200").body)
	quoted := r.withFile("x=y", "a\xff").with("Content-Type", `multipart/form-data; boundary="x=y"; charset=utf-8`)
	require.Equal(t, "a\xff", s.expect(t, quoted, "200 replay").body)
	s.expect(t, r.withFile("first", "a\xfe"), "422 key_reused")

	r = newRequest("/capture").with("Content-Type", "application/x-www-form-urlencoded")
	s.expect(t, r.withBody("amount=1"), "204", "204 replay")
	s.expect(t, r.withBody("amount=2"), "422 key_reused")
}

func checkCompression(t *testing.T, s *target) {
	for _, r := range []request{newRequest("/charges", `"padding":5000`), newRequest("/echo?tag=gzip")} {
		first := s.send(t.Context(), r.with("Accept-Encoding", "gzip")).expect(t, "200", "201")
		require.Equal(t, "gzip", first.header.Get("Content-Encoding"))
		for _, retry := range []request{r, r.with("Accept-Encoding", "identity")} {
			got := s.expect(t, retry, first.summary()+" replay")
			require.Empty(t, got.header.Get("Content-Encoding"))
			require.True(t, json.Valid([]byte(got.body)))
		}
	}
}

func checkLimits(t *testing.T, s *target) {
	r := newRequest("/charges", `"padding":2000000`).with("Accept-Encoding", "identity")
	require.Greater(t, len(s.expect(t, r, "201").body), 2_000_000)
	checkProblem(t, s, s.send(t.Context(), r).expect(t, "409 answer_not_stored replay", "409 answer_not_stored"))
	require.Len(t, s.psp.charges(r.id), 1)

	for _, framing := range []string{"Content-Length: 600000000\r\n\r\n", "Transfer-Encoding: chunked\r\n\r\nffffff\r\n"} {
		conn := s.sendRaw(t, newRequest("/echo"), framing)
		if strings.Contains(framing, "chunked") {
			go func() { _, _ = conn.Write(make([]byte, 0xffffff)) }()
		}
		line, err := bufio.NewReader(conn).ReadString('\n')
		require.NoError(t, err)
		require.Contains(t, line, "HTTP/1.1 413")
	}
}

func checkLateError(t *testing.T, s *target) {
	r := newRequest("/charges", `"then":"fail"`, `"padding":5000`)
	if !strings.HasPrefix(s.runtime, "go") {
		s.expect(t, r, "201", "201 replay")
		return
	}
	// Go's guard cannot tell this error from the failed commit of middleware that follows the guard.
	s.send(t.Context(), r).expect(t, "0", "500", "500 internal_error")
	s.sendWhileHeld(t.Context(), r).expect(t, "409 outcome_unknown")
}

func checkBrokenResponse(t *testing.T, s *target) {
	r := newRequest("/charges", `"then":"break"`)
	s.send(t.Context(), r).expect(t, "0", "500", "502 outcome_unknown")
	// The connection can close before the guard has recorded the ending.
	checkProblem(t, s, s.sendWhileHeld(t.Context(), r).expect(t, "409 outcome_unknown"))
}

// Keys stored by the first release of the middlewares must still replay. That release identified a request by its
// method, path and query, and by the SHA-256 of its raw body.
func checkReleasedKeys(t *testing.T, s *target) {
	requests := []request{newRequest("/charges"), newRequest("/echo?"), newRequest("/echo?b=%2F%c3%a9+x&a=&a=1")}
	if s.runtime != "java" { // the released Java filter rejected uploads
		requests = append(requests, newRequest("/uploads").withFile("boundary", "content"))
	}
	for _, r := range requests {
		s.exec(t, `SELECT guard.complete($1, $2, fence, 202, '{"Location": "/old"}', 'stored') FROM guard.claim($1, $2, $3, sha256($4))`,
			alice, r.id, "POST "+strings.TrimSuffix(r.path, "?"), []byte(r.body))
		got := s.expect(t, r, "202 replay")
		require.Equal(t, "stored /old", got.body+" "+got.header.Get("Location"))
	}
}

// PostgreSQL cannot store U+0000 in JSON, so the guard must drop it from a stored header.
func checkZeroInHeader(t *testing.T, s *target) {
	r := newRequest("/echo?tag=a%00b")
	s.send(t.Context(), r) // the server or this client may reject the header
	require.Equal(t, "ab", s.expect(t, r, "200 replay").header.Get("ETag"))
}

// A SQL caller or the Go package can store a header that is not Latin-1. Every package must replay that response.
// The low bytes of 不 and 上 are CR and LF.
func checkForeignHeaders(t *testing.T, s *target) {
	for stored, want := range map[string]string{"不上 😀": "不上 😀", "\uFDD0\u00b6\u00a9": "\xb6\xa9"} {
		for _, others := range []string{`{}`, `{"Content-Length": "6"}`} {
			r := newRequest("/echo")
			s.exec(t, `SELECT guard.complete($1, $2, fence, 202,
					jsonb_build_object('ETag', $4::text, 'Content-Disposition', $4::text) || $5::text::jsonb, 'stored')
				FROM guard.claim($1, $2, 'POST /echo', sha256($3))`, alice, r.id, []byte(r.body), stored, others)
			got := s.expect(t, r, "202 replay")
			require.Equal(t, "stored", got.body)
			if s.runtime != "java" { // The servlet container decides how such a value is sent.
				require.Equal(t, []string{want, want}, []string{got.header.Get("ETag"), got.header.Get("Content-Disposition")})
			}
		}
	}
}
