package proxy_test

import (
	"bytes"
	"compress/flate"
	"compress/gzip"
	"compress/zlib"
	"crypto/sha256"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/andybalholm/brotli"
	"github.com/klauspost/compress/zstd"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/guard"
)

// packers compress in each content coding; deflate appears twice, because
// services send it in two forms.
var packers = map[string]func(io.Writer) io.WriteCloser{
	"gzip":    func(w io.Writer) io.WriteCloser { return gzip.NewWriter(w) },
	"x-gzip":  func(w io.Writer) io.WriteCloser { return gzip.NewWriter(w) },
	"deflate": func(w io.Writer) io.WriteCloser { return zlib.NewWriter(w) },
	"Deflate": func(w io.Writer) io.WriteCloser {
		writer, _ := flate.NewWriter(w, flate.BestSpeed)
		return writer
	},
	"br": func(w io.Writer) io.WriteCloser { return brotli.NewWriter(w) },
	"zstd": func(w io.Writer) io.WriteCloser {
		writer, _ := zstd.NewWriter(w, zstd.WithEncoderConcurrency(1))
		return writer
	},
}

func packed(coding, text string) string {
	var buffer bytes.Buffer
	writer := packers[coding](&buffer)
	_, _ = io.WriteString(writer, text)
	_ = writer.Close()
	return buffer.String()
}

// codingCases test compressed bodies.
func codingCases() map[string]conformance {
	const text = `{"id":1}`
	cases := map[string]conformance{}
	accept := func(codings ...string) http.Header { return http.Header{"Accept-Encoding": codings} }
	sent := func(coding, body string) step {
		return step{header: http.Header{"Content-Encoding": {coding}}, body: body}
	}
	for coding := range packers {
		raw := packed(coding, text)
		asItIs := want{status: 200, body: raw, header: map[string]string{"Content-Encoding": coding, "Etag": `"v1"`}}
		again := asItIs
		again.replayed = true
		readable := want{status: 200, body: text, replayed: true, absent: []string{"Content-Encoding", "Digest"}, header: map[string]string{"Etag": `W/"v1"`}}
		const path = "/headers"
		cases["FF-42 an answer in "+coding] = conformance{
			upstream: []reaction{{raw: http11(200, "Content-Encoding: "+coding+"\r\nETag: \"v1\"\r\nDigest: x\r\n", raw)}}, runs: 1,
			steps: []step{
				{path: path, header: accept(coding), want: asItIs}, {path: path, header: accept("identity, " + coding + ";q=0.5"), want: again},
				{path: path, header: accept("a", "*"), want: again}, {path: path, want: readable}, {path: path, header: accept(""), want: readable},
				{path: path, header: accept("identity"), want: readable}, {path: path, header: accept(coding + ";q=0, *"), want: readable},
				{path: path, header: accept("*;q=0"), want: readable},
			},
		}
		retry := sent(coding, packed(coding, `{"amount":1}`))
		plain := step{body: `{"amount":1}`, want: isReplay}
		other := sent(coding, packed(coding, `{"amount":2}`))
		first := sent("gzip", packed("gzip", `{"amount":1}`))
		first.want, retry.want, other.want = isMade, isReplay, reused
		cases["a request that comes again in "+coding] = conformance{
			upstream: []reaction{made}, runs: 1, steps: []step{first, retry, plain, other},
			check: func(t *testing.T, got []seen) { require.Equal(t, first.body, got[0].body) },
		}
	}
	twice := packed("br", packed("gzip", text))
	cases["an answer in two codings"] = conformance{
		upstream: []reaction{{raw: http11(200, "Content-Encoding: gzip, br\r\n", twice)}}, runs: 1,
		steps: []step{
			{header: accept("gzip, br"), want: want{status: 200, body: twice}}, {header: accept("br, gzip"), want: want{status: 200, body: twice, replayed: true}},
			{header: accept("gzip"), want: want{status: 200, body: text, replayed: true}},
		},
	}
	for name, body := range map[string]string{"unknown": "?", "gzip": "no gzip", "br": ""} {
		answer := want{status: 200, body: body, header: map[string]string{"Content-Encoding": name}}
		again := answer
		again.replayed = true
		cases["an answer that nobody unpacks: "+name] = conformance{
			upstream: []reaction{{raw: http11(200, "Content-Encoding: "+name+"\r\n", body)}}, runs: 1,
			steps: []step{{want: answer}, {want: again}},
		}
	}
	whole := packed("gzip", strings.Repeat(text, 100_000))
	cases["an answer that breaks off for who does not unpack it"] = conformance{
		upstream: []reaction{{raw: http11(200, "Content-Encoding: gzip\r\n", whole[:len(whole)-9])}}, runs: 1,
		steps: []step{
			{want: want{status: 200}}, {want: want{status: 200, replayed: true, broken: true}},
		},
	}
	cases["an end that only the connection has, in gzip"] = conformance{
		upstream: []reaction{{raw: "HTTP/1.1 200 OK\r\nContent-Encoding: gzip\r\n\r\n" + whole[:len(whole)-9], cut: true}}, runs: 1,
		steps: []step{{want: want{status: 502, code: "outcome_unknown"}}},
	}
	huge := strings.Repeat("x", 1<<21) // /pay takes a MiB
	first, retry := sent("gzip", packed("gzip", huge)), sent("br", packed("br", huge))
	first.want, retry.want = isMade, reused
	cases["a request that unpacks to more than the limit counts as it came"] = conformance{
		upstream: []reaction{made}, runs: 1, steps: []step{first, retry},
	}
	return cases
}

// An earlier version of the proxy hashed a compressed request body without decoding it. A key stored by that version
// is still replayed to a client that sends the same bytes.
func TestCompressedRequestOfTheReleasedProxy(t *testing.T) {
	t.Parallel()
	s := newSetup(t, routes)
	body := packed("gzip", `{"amount":1}`)
	hash := sha256.Sum256([]byte(body))
	request := guard.Request{Scope: "proxy/shop/anonymous", Key: "old", Path: "POST /pay", Hash: hash[:]}
	claimed, err := guard.Claim(t.Context(), s.owner, request, time.Minute, time.Hour)
	require.NoError(t, err)
	_, err = guard.Complete(t.Context(), s.owner, guard.Holder{Scope: request.Scope, Key: request.Key, Fence: claimed.Fence},
		guard.Response{Status: http.StatusCreated, Body: []byte(`{"id":1}`)})
	require.NoError(t, err)
	header := http.Header{"Content-Encoding": {"gzip"}}
	for sent, want := range map[string]want{body: isReplay, packed("gzip", `{"amount":2}`): reused} {
		got, err := s.perform(t.Context(), "old", step{header: header, body: sent})
		require.NoError(t, err)
		want.check(t, 0, got)
	}
}
