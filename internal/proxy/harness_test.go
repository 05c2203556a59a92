package proxy_test

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v4"

	"github.com/payonce/payonce/internal/database/postgres"
	"github.com/payonce/payonce/internal/guard"
	"github.com/payonce/payonce/internal/proxy"
	"github.com/payonce/payonce/internal/telemetry/tracing"
	"github.com/payonce/payonce/internal/testkit/pgtest"
)

func TestMain(m *testing.M) { pgtest.Main(m) }

// patience bounds every wait of these tests.
const patience = time.Minute

// seen is a request as the upstream got it.
type seen struct {
	method, uri, host, body string
	header, trailer         http.Header
}

// reaction is what the upstream does with one request.
type reaction struct {
	// raw is written to the connection, byte for byte.
	raw string
	// cut closes the connection afterwards. reset does so with a TCP reset.
	cut, reset bool
	// hold delays the response until the test calls letGo.
	hold bool
}

// upstream is a service that misbehaves as told.
type upstream struct {
	t      *testing.T
	server *httptest.Server

	mu     sync.Mutex
	plans  map[string][]reaction
	got    map[string][]seen
	arrive map[string]chan struct{}
	gates  map[string]chan struct{}
}

func newUpstream(t *testing.T) *upstream {
	u := &upstream{
		t: t, plans: map[string][]reaction{}, got: map[string][]seen{},
		arrive: map[string]chan struct{}{}, gates: map[string]chan struct{}{},
	}
	u.server = httptest.NewServer(u)
	t.Cleanup(func() {
		u.server.CloseClientConnections()
		u.server.Close()
	})
	return u
}

// plan sets the upstream's reactions to the successive requests of one test case.
func (u *upstream) plan(name string, reactions []reaction) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.plans[name] = reactions
	u.arrive[name] = make(chan struct{}, 100)
	u.gates[name] = make(chan struct{})
}

func (u *upstream) requests(name string) []seen {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.got[name]
}

func (u *upstream) letGo(name string) {
	u.mu.Lock()
	defer u.mu.Unlock()
	close(u.gates[name])
	u.gates[name] = make(chan struct{})
}

func (u *upstream) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	name := r.Header.Get("X-Case")
	u.mu.Lock()
	number := len(u.got[name])
	u.got[name] = append(u.got[name], seen{
		method: r.Method, uri: r.RequestURI, host: r.Host, body: string(body), header: r.Header.Clone(),
		trailer: r.Trailer.Clone(),
	})
	plan, gate, arrive := u.plans[name], u.gates[name], u.arrive[name]
	u.mu.Unlock()
	if number >= len(plan) {
		w.WriteHeader(http.StatusTeapot)
		return
	}
	arrive <- struct{}{}
	do := plan[number]
	if do.hold {
		select {
		case <-gate:
		case <-time.After(patience):
		}
	}
	conn, buffered, err := http.NewResponseController(w).Hijack()
	if err != nil {
		u.t.Error("hijack:", err)
		return
	}
	defer func() { _ = conn.Close() }()
	_ = conn.SetDeadline(time.Now().Add(patience))
	_, _ = io.WriteString(buffered, do.raw)
	_ = buffered.Flush()
	switch {
	case do.reset:
		_ = conn.(*net.TCPConn).SetLinger(0)
	case do.cut:
	default:
		// Wait for the peer to close first, which it does when it has the whole
		// response or has given up.
		_, _ = conn.Read(make([]byte, 1))
	}
}

// setup is a proxy in front of an upstream, with a database of its own.
type setup struct {
	t        *testing.T
	upstream *upstream
	db       *pgtest.DB
	owner    *pgxpool.Pool
	client   *http.Client
	// url and address are the proxy's.
	url, address string
	// handler is nil if the proxy runs in a separate process.
	handler *proxy.Proxy
	tracing *tracing.Tracing // nil: none
	// tune, if set, changes the configuration of the proxy's database pool.
	tune func(*pgxpool.Config)
}

// newSetup runs the proxy in this process, so that the race detector covers it.
func newSetup(t *testing.T, routes string) *setup {
	t.Helper()
	s := newService(t)
	s.serve(s.upstream.server.URL, routes, slog.New(slog.DiscardHandler))
	return s
}

// newService is a setup without a proxy.
func newService(t *testing.T) *setup {
	t.Helper()
	s := &setup{t: t, upstream: newUpstream(t), db: pgtest.New(t), client: newClient(t)}
	s.owner = s.db.Pool(t)
	return s
}

// completeRoutes adds the required settings to a routes file that lacks them.
func completeRoutes(t *testing.T, routes string) []byte {
	t.Helper()
	file := struct {
		Service  string         `yaml:"service"`
		Defaults map[string]any `yaml:"defaults"`
		Rest     map[string]any `yaml:",inline"`
	}{Service: "upstream", Defaults: map[string]any{"scope": "header:Authorization"}}
	require.NoError(t, yaml.Unmarshal([]byte(routes), &file))
	text, err := yaml.Marshal(file)
	require.NoError(t, err)
	return text
}

func parseRoutes(t *testing.T, routes string) proxy.Config {
	t.Helper()
	config, err := proxy.ParseConfig(completeRoutes(t, routes))
	require.NoError(t, err)
	return config
}

func (s *setup) serve(upstreamURL, routes string, log *slog.Logger) {
	s.t.Helper()
	config := parseRoutes(s.t, routes)
	database, err := pgxpool.ParseConfig(s.db.AppURL)
	require.NoError(s.t, err)
	s.tracing.Pool(database)
	if s.tune != nil {
		s.tune(database)
	}
	pool, err := postgres.OpenConfig(s.t.Context(), database, guard.Statements()...)
	require.NoError(s.t, err)
	s.t.Cleanup(pool.Close)
	target, err := url.Parse(upstreamURL)
	require.NoError(s.t, err)
	s.handler, err = proxy.New(proxy.Options{
		Upstream: target, Config: config, Connections: proxy.DefaultConnections(), Pool: pool, Log: log,
		Tracing: s.tracing,
	})
	require.NoError(s.t, err)
	server := httptest.NewUnstartedServer(s.tracing.Handler(s.handler))
	server.Config.HTTP2 = proxy.NewHTTP2Config()
	server.Config.Protocols = new(http.Protocols)
	server.Config.Protocols.SetHTTP1(true)
	server.Config.Protocols.SetUnencryptedHTTP2(true)
	server.Start()
	s.t.Cleanup(server.Close)
	s.url, s.address = server.URL, server.Listener.Addr().String()
}

// newClient returns a client that follows no redirects and decompresses no bodies. It also reuses no connections,
// because net/http may resend a request on a reused connection.
func newClient(t *testing.T) *http.Client {
	t.Helper()
	transport := &http.Transport{DisableCompression: true, DisableKeepAlives: true}
	t.Cleanup(transport.CloseIdleConnections)
	return &http.Client{
		Transport:     transport,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		Timeout:       patience,
	}
}

// answer is a response, read to its end.
type answer struct {
	status  int
	header  http.Header
	trailer http.Header
	body    string
	early   []int // informational statuses
	broken  bool  // cut before its end
}

func (a answer) code() string {
	var object struct {
		Code string `json:"code"`
	}
	_ = json.Unmarshal([]byte(a.body), &object)
	return object.Code
}

// readAll reads a response to its end, or to where it was cut.
func readAll(response *http.Response) answer {
	body, err := io.ReadAll(response.Body)
	return answer{
		status: response.StatusCode, header: response.Header, trailer: response.Trailer, body: string(body), broken: err != nil,
	}
}

// rawRequest writes text to the proxy unchanged, and returns the first response that is not a 1xx. If the flag "done"
// is set, it closes the sending half of the connection before it reads.
func (s *setup) rawRequest(ctx context.Context, text, method string, done bool) (answer, error) {
	conn, err := (&net.Dialer{}).DialContext(ctx, "tcp", s.address)
	if err != nil {
		return answer{}, err
	}
	defer func() { _ = conn.Close() }()
	_ = conn.SetDeadline(time.Now().Add(patience))
	if _, err := io.WriteString(conn, text); err != nil {
		return answer{}, err
	}
	if done {
		if err := conn.(*net.TCPConn).CloseWrite(); err != nil {
			return answer{}, err
		}
	}
	reader := bufio.NewReader(conn)
	var early []int
	for {
		response, err := http.ReadResponse(reader, &http.Request{Method: method})
		if err != nil {
			return answer{}, err
		}
		got := readAll(response)
		_ = response.Body.Close()
		if response.StatusCode >= http.StatusOK {
			got.early = early
			return got, nil
		}
		early = append(early, response.StatusCode)
	}
}

func (s *setup) send(ctx context.Context, name, method, path, body string, header http.Header) (answer, error) {
	request, err := http.NewRequestWithContext(ctx, method, s.url+path, bytes.NewBufferString(body))
	if err != nil {
		return answer{}, err
	}
	request.Header.Set("X-Case", name)
	maps.Copy(request.Header, header)
	response, err := s.client.Do(request)
	if err != nil {
		return answer{}, err
	}
	defer func() { _ = response.Body.Close() }()
	return readAll(response), nil
}

// inspect returns the scope, state and fencing token of a test case's idempotency key, which is the case's name.
func (s *setup) inspect(name string) (scope, state string, fence int64) {
	s.t.Helper()
	const sql = `SELECT k.scope, i.state, i.fence FROM guard.idempotency_keys AS k
	  CROSS JOIN LATERAL guard.inspect(p_scope => k.scope, p_key => k.key) AS i WHERE k.key = $1`
	require.NoError(s.t, s.owner.QueryRow(context.Background(), sql, name).Scan(&scope, &state, &fence))
	return scope, state, fence
}

// operate performs an action on a test case's idempotency key. The action either resolves the key as an operator
// would, or lets time pass.
func (s *setup) operate(name, what string) {
	s.t.Helper()
	scope, _, fence := s.inspect(name)
	holder := guard.Holder{Scope: scope, Key: name, Fence: fence}
	ctx := context.Background()
	var err error
	switch what {
	case "release":
		_, err = guard.Release(ctx, s.owner, holder)
	case "complete":
		_, err = guard.Complete(ctx, s.owner, holder, guard.Response{Status: 201, Body: []byte("found out")})
	case "outlast":
		// Sleep for longer than the lease of the route /short. The key is still held afterwards only if the proxy has
		// extended the lease.
		time.Sleep(4 * time.Second)
	case "lapse":
		_, err = s.owner.Exec(ctx, `UPDATE guard.idempotency_keys SET lease_until = clock_timestamp() WHERE key = $1`, name)
	case "expire":
		_, err = s.owner.Exec(ctx, `UPDATE guard.idempotency_keys SET expires_at = clock_timestamp(),
		  lease_until = clock_timestamp() WHERE key = $1`, name)
	default:
		err = fmt.Errorf("no such thing to do: %s", what)
	}
	require.NoError(s.t, err)
}

// http11 returns the raw text of an HTTP/1.1 response.
func http11(status int, header, body string) string {
	return fmt.Sprintf("HTTP/1.1 %d %s\r\n%sContent-Length: %d\r\nConnection: close\r\n\r\n%s",
		status, http.StatusText(status), header, len(body), body)
}

// chunked returns the raw text of a response with chunked encoding.
func chunked(status int, header string, trailer string, chunks ...string) string {
	var text strings.Builder
	fmt.Fprintf(&text, "HTTP/1.1 %d %s\r\n%sTransfer-Encoding: chunked\r\nConnection: close\r\n\r\n", status, http.StatusText(status), header)
	for _, chunk := range chunks {
		fmt.Fprintf(&text, "%x\r\n%s\r\n", len(chunk), chunk)
	}
	fmt.Fprintf(&text, "0\r\n%s\r\n", trailer)
	return text.String()
}
