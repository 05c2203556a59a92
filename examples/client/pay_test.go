//go:build slow

// Package client_test runs the example programs of docs/client.md against payonce, with a real database and the
// provider simulator. A proxy in front of payonce (the "front") injects faults such as lost responses.
package client_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/apikeys"
	"github.com/payonce/payonce/internal/providers"
	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/rig/process"
	payonce "github.com/payonce/payonce/internal/server"
	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/internal/testkit/psptest"
	"github.com/payonce/payonce/internal/testkit/servertest"
)

func TestMain(m *testing.M) { pgtest.Main(m) }

// The exit codes of the programs.
const (
	paid    = 0
	refused = 1
	unknown = 2
	usage   = 64
)

const apiKey = "sk_test_client"

// server is payonce behind a proxy, the "front", that injects faults.
type server struct {
	t         *testing.T
	url       string // the front proxy's URL
	simulator *pspsim.Simulator
	simURL    string

	api    string
	mu     sync.Mutex
	script []action
	posts  []post
}

// action is what the front proxy does with one POST, in place of forwarding it normally.
type action func(s *server, w http.ResponseWriter, r *http.Request)

// post is a POST request as the front proxy received it.
type post struct {
	key, contentType, body string
	at                     time.Time
}

// serve starts payonce behind the front proxy. The proxy handles the first POST with the script's first action, and so
// on. After the last action, it forwards requests normally.
func serve(t *testing.T, options pspsim.Options, script ...action) *server {
	t.Helper()
	ctx := t.Context()
	db := pgtest.New(t)
	require.NoError(t, apikeys.Store(ctx, db.Conn(t), apiKey, "shop", ""))

	keys := psptest.Keys(t)
	started := httptest.NewUnstartedServer(nil)
	address := "http://" + started.Listener.Addr().String()
	options.Keys, options.NotifyURL = keys, address
	simulator, sim := psptest.Simulate(t, options)
	all, err := providers.Configured(keys.Configure(sim.URL, address), nil)
	require.NoError(t, err)
	served, _ := servertest.New(t, db.AppURL, all, payonce.DefaultConfig(), slog.New(slog.DiscardHandler))
	started.Config.Handler = served.API
	started.Start()
	t.Cleanup(started.Close)

	s := &server{t: t, simulator: simulator, simURL: sim.URL, api: address, script: script}
	front := httptest.NewServer(http.HandlerFunc(s.front))
	t.Cleanup(front.Close)
	s.url = front.URL
	return s
}

func (s *server) front(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		s.t.Errorf("the front could not read a request: %v", err)
	}
	r.Body = io.NopCloser(bytes.NewReader(body))
	act := pass
	if r.Method == http.MethodPost {
		s.mu.Lock()
		s.posts = append(s.posts, post{
			key: r.Header.Get("Idempotency-Key"), contentType: r.Header.Get("Content-Type"), body: string(body), at: time.Now(),
		})
		if len(s.script) > 0 {
			act, s.script = s.script[0], s.script[1:]
		}
		s.mu.Unlock()
	}
	act(s, w, r)
}

// pass forwards a request to payonce, and its response to the client.
func pass(s *server, w http.ResponseWriter, r *http.Request) {
	api, err := url.Parse(s.api)
	if err != nil {
		s.t.Errorf("the api's address: %v", err)
	}
	(&httputil.ReverseProxy{Rewrite: func(p *httputil.ProxyRequest) { p.SetURL(api) }}).ServeHTTP(w, r)
}

// cut lets payonce finish, then cuts the connection instead of sending the response.
func cut(s *server, _ http.ResponseWriter, r *http.Request) {
	pass(s, httptest.NewRecorder(), r)
	panic(http.ErrAbortHandler)
}

// cutAtWork cuts the connection while payonce waits for the provider, but lets payonce finish the request.
func cutAtWork(s *server, _ http.ResponseWriter, r *http.Request) {
	go pass(s, httptest.NewRecorder(), r.WithContext(context.WithoutCancel(r.Context())))
	for s.simulator.Requests()["alipay/charge"] == 0 {
		time.Sleep(time.Millisecond)
	}
	panic(http.ErrAbortHandler)
}

// truncate cuts the connection in the middle of the response body.
func truncate(s *server, w http.ResponseWriter, r *http.Request) {
	answer := httptest.NewRecorder()
	pass(s, answer, r)
	w.Header().Set("Content-Length", strconv.Itoa(answer.Body.Len()))
	w.WriteHeader(answer.Code)
	_, _ = w.Write(answer.Body.Bytes()[:answer.Body.Len()/2])
	panic(http.ErrAbortHandler)
}

// answer responds as a load balancer would, without forwarding the request to payonce.
func answer(status int, header ...string) action {
	return func(_ *server, w http.ResponseWriter, _ *http.Request) {
		for i := 0; i < len(header); i += 2 {
			w.Header().Set(header[i], header[i+1])
		}
		w.WriteHeader(status)
		_, _ = io.WriteString(w, "<html>not payonce</html>")
	}
}

// arm injects the faults into the next calls to the simulated Alipay.
func (s *server) arm(faults ...pspsim.Fault) {
	s.t.Helper()
	for _, fault := range faults {
		fault.Provider = "alipay"
		require.NoError(s.t, s.simulator.Arm(fault))
	}
}

// sent returns the POSTs received so far, and checks that they are all the same request.
func (s *server) sent() []post {
	s.t.Helper()
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, p := range s.posts {
		require.Regexp(s.t, `^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$`, p.key)
		require.Equal(s.t, "application/json", p.contentType)
		require.Equal(s.t, s.posts[0].key, p.key)
		require.Equal(s.t, s.posts[0].body, p.body)
	}
	return append([]post{}, s.posts...)
}

func (s *server) charged(want int) {
	s.t.Helper()
	charges := 0
	for _, entry := range s.simulator.Ledger() {
		if entry.Kind == "charge" {
			charges++
		}
	}
	require.Equal(s.t, want, charges, "%+v", s.simulator.Ledger())
}

// program is one of the clients, with a folder for its keys.
type program struct {
	t       *testing.T
	command []string
	folder  string
	budget  string // seconds
}

// ended is the result of running a program.
type ended struct {
	code           int
	stdout, stderr string
}

// run runs the program to its end.
func (p program) run(address, order, amount string) ended {
	p.t.Helper()
	arguments := slices.Concat(p.command[1:], []string{order, amount, "CNY"})
	command := exec.CommandContext(p.t.Context(), p.command[0], arguments...)
	command.Dir = p.folder
	command.Env = append(os.Environ(), "PAYONCE_URL="+address, "PAYONCE_API_KEY="+apiKey, "PAYONCE_BUDGET="+p.budget)
	var stdout, stderr strings.Builder
	command.Stdout, command.Stderr = &stdout, &stderr
	err := command.Run()
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) {
		p.t.Errorf("run %s: %v", p.command[0], err)
	}
	require.NotContains(p.t, stdout.String()+stderr.String(), apiKey)
	return ended{code: command.ProcessState.ExitCode(), stdout: stdout.String(), stderr: stderr.String()}
}

// pays runs the program, checks that it has paid, and returns the charge's ID.
func (p program) pays(address, order string) string {
	p.t.Helper()
	end := p.run(address, order, "1000")
	require.Equal(p.t, paid, end.code, end.stderr)
	var charge struct {
		ChargeID string `json:"charge_id"`
		Status   string `json:"status"`
	}
	require.NoError(p.t, json.Unmarshal([]byte(end.stdout), &charge), end.stdout)
	require.Equal(p.t, "succeeded", charge.Status)
	return charge.ChargeID
}

func (p program) ends(code int, address, order string) ended {
	p.t.Helper()
	end := p.run(address, order, "1000")
	require.Equal(p.t, code, end.code, end.stderr)
	return end
}

// key returns the content of an order's key file, and checks that the program left no other files in the folder.
func (p program) key(order string) string {
	p.t.Helper()
	files, err := filepath.Glob(filepath.Join(p.folder, "*"))
	require.NoError(p.t, err)
	require.Equal(p.t, []string{filepath.Join(p.folder, order+".key")}, files)
	content, err := os.ReadFile(files[0])
	require.NoError(p.t, err)
	return strings.TrimSpace(string(content))
}

// programs returns the command line of each example program, by language.
func programs(t *testing.T) map[string][]string {
	t.Helper()
	here, err := os.Getwd()
	require.NoError(t, err)
	compiled := filepath.Join(t.TempDir(), "pay")
	output, err := exec.CommandContext(t.Context(), "go", "build", "-o", compiled, "./go").CombinedOutput()
	require.NoError(t, err, "%s", output)
	modules, err := process.Run(t.Context(), "", "../../scripts/npm-packages.sh", "node")
	require.NoError(t, err)
	return map[string][]string{
		"curl":   {filepath.Join(here, "curl/pay.sh")},
		"python": runPython(t, filepath.Join(here, "python/pay.py")),
		"node":   {"env", "NODE_PATH=" + modules, "node", filepath.Join(here, "node/pay.js")},
		"go":     {compiled},
	}
}

var installPython = sync.OnceValues(func() (string, error) {
	return process.Run(context.Background(), "", "python/install-needs.sh")
})

// runPython returns the command line that runs Python with the libraries of python/requirements.txt.
func runPython(t *testing.T, arguments ...string) []string {
	t.Helper()
	libraries, err := installPython()
	require.NoError(t, err)
	return slices.Concat([]string{"env", "PYTHONPATH=" + libraries, filepath.Join(libraries, "../bin/python")}, arguments)
}

func TestPrograms(t *testing.T) {
	t.Parallel()
	for name, command := range programs(t) {
		for story, test := range stories {
			t.Run(name+"/"+story, func(t *testing.T) {
				t.Parallel()
				test(t, program{t: t, command: command, folder: t.TempDir(), budget: "120"})
			})
		}
	}
}

var stories = map[string]func(*testing.T, program){
	"the first answer is lost":           firstAnswerLost,
	"the answer is cut in its middle":    answerTruncated,
	"the first try is still at work":     stillAtWork,
	"the provider fails before":          providerFailsBefore,
	"the provider's answer is lost":      providerAnswerLost,
	"nobody knows for a while":           outcomeUnknown,
	"declined":                           declined,
	"the server is away, then back":      serverAway,
	"the buyer pays later":               buyerPaysLater,
	"two processes at once":              twoAtOnce,
	"Retry-After":                        retryAfter,
	"refused before anything was taken":  rejectedAtOnce,
	"refused after a try without an end": rejectedAfterUnknown,
	"an answer that is not payonce's":    strangeAnswer,
	"another amount under the key":       otherAmount,
	"called in a wrong way":              calledWrong,
}

func firstAnswerLost(t *testing.T, p program) {
	s := serve(t, pspsim.Options{}, cut)
	charge := p.pays(s.url, "order-1")
	require.Len(t, s.sent(), 2)
	require.Equal(t, s.sent()[0].key, p.key("order-1"))
	require.Equal(t, charge, p.pays(s.url, "order-1"), "a rerun gives the same charge")
	require.Len(t, s.sent(), 3)
	s.charged(1)
}

func answerTruncated(t *testing.T, p program) {
	s := serve(t, pspsim.Options{}, truncate)
	p.pays(s.url, "order-1")
	require.Len(t, s.sent(), 2)
	s.charged(1)
}

func stillAtWork(t *testing.T, p program) {
	s := serve(t, pspsim.Options{}, cutAtWork)
	s.arm(pspsim.Fault{Op: "charge", Fault: "delay", DelayMS: 1500})
	end := p.ends(paid, s.url, "order-1")
	require.Contains(t, end.stderr, "key_in_progress")
	s.sent()
	s.charged(1)
}

func providerFailsBefore(t *testing.T, p program) {
	s := serve(t, pspsim.Options{})
	// Alipay fails the first two charge calls without charging. After each, payonce queries Alipay and finds no trade.
	s.arm(pspsim.Fault{Op: "charge", Fault: "error_before", Times: 2})
	p.pays(s.url, "order-1")
	require.Greater(t, s.simulator.Requests()["alipay/charge"], 2)
	s.sent()
	s.charged(1)
}

func providerAnswerLost(t *testing.T, p program) {
	s := serve(t, pspsim.Options{})
	s.arm(pspsim.Fault{Op: "charge", Fault: "drop_after"})
	charge := p.pays(s.url, "order-1")
	require.Equal(t, charge, p.pays(s.url, "order-1"))
	require.Equal(t, 1, s.simulator.Requests()["alipay/charge"])
	s.charged(1)
}

// outcomeUnknown makes the provider take the money but drop its response. The next two status queries fail too.
func outcomeUnknown(t *testing.T, p program) {
	s := serve(t, pspsim.Options{Quiet: true})
	s.arm(pspsim.Fault{Op: "charge", Fault: "drop_after"}, pspsim.Fault{Op: "query", Fault: "error_before", Times: 2})
	end := p.ends(paid, s.url, "order-1")
	require.Contains(t, end.stderr, "outcome_unknown")
	require.Equal(t, 1, s.simulator.Requests()["alipay/charge"])
	s.sent()
	s.charged(1)
}

func declined(t *testing.T, p program) {
	s := serve(t, pspsim.Options{})
	s.arm(pspsim.Fault{Op: "charge", Fault: "decline"})
	end := p.ends(refused, s.url, "order-1")
	require.Contains(t, end.stderr, "charge_declined")
	require.Len(t, s.sent(), 1, "402 is not tried again")
	p.ends(refused, s.url, "order-1")
	require.Len(t, s.sent(), 2)
	require.Equal(t, 1, s.simulator.Requests()["alipay/charge"])
	s.charged(0)
}

func serverAway(t *testing.T, p program) {
	away := httptest.NewServer(http.NotFoundHandler())
	away.Close()
	impatient := p
	impatient.budget = "1"
	impatient.ends(unknown, away.URL, "order-1")
	key := p.key("order-1")

	s := serve(t, pspsim.Options{})
	p.pays(s.url, "order-1")
	require.Equal(t, key, s.sent()[0].key, "the key of the run that got no answer")
	s.charged(1)
}

func buyerPaysLater(t *testing.T, p program) {
	s := serve(t, pspsim.Options{ManualBuyer: true})
	impatient := p
	impatient.budget = "2"
	// On a busy machine, the program's time budget can run out before the first response, so run it again if needed.
	for try := 1; !strings.Contains(impatient.ends(unknown, s.url, "order-1").stderr, `"status":"pending"`); try++ {
		require.Less(t, try, 20, "the program never reports the pending charge")
	}
	s.charged(0)

	psptest.Control(t, s.simURL+"/buyer", `{"provider":"alipay","out_trade_no":"order-1","action":"pay"}`, nil)
	p.pays(s.url, "order-1")
	s.charged(1)
}

func twoAtOnce(t *testing.T, p program) {
	s := serve(t, pspsim.Options{})
	s.arm(pspsim.Fault{Op: "charge", Fault: "delay", DelayMS: 300})
	var running sync.WaitGroup
	ends := make([]ended, 3)
	for i := range ends {
		running.Go(func() { ends[i] = p.run(s.url, "order-1", "1000") })
	}
	running.Wait()
	for _, end := range ends {
		require.Equal(t, paid, end.code, end.stderr)
	}
	require.GreaterOrEqual(t, len(s.sent()), len(ends))
	require.Equal(t, s.sent()[0].key, p.key("order-1"))
	s.charged(1)
}

func retryAfter(t *testing.T, p program) {
	dates := make(chan time.Time, 1)
	s := serve(t, pspsim.Options{}, answer(429, "Retry-After", "2"), answer(503, "Retry-After", "1"),
		func(s *server, w http.ResponseWriter, r *http.Request) {
			date := time.Now().Add(3 * time.Second).Truncate(time.Second)
			dates <- date
			answer(503, "Retry-After", date.UTC().Format(http.TimeFormat))(s, w, r)
		},
		answer(503, "Retry-After", "Wed, 21 Oct 2015 07:28:00 GMT"), answer(503, "Retry-After", "soon"))
	p.pays(s.url, "order-1")
	posts := s.sent()
	require.Len(t, posts, 6)
	require.GreaterOrEqual(t, posts[1].at.Sub(posts[0].at), 2*time.Second)
	require.GreaterOrEqual(t, posts[2].at.Sub(posts[1].at), time.Second)
	date := <-dates
	require.False(t, posts[3].at.Before(date), "%s, asked for %s", posts[3].at, date)
	s.charged(1)

	// A Retry-After that exceeds the time budget ends the program at once.
	s = serve(t, pspsim.Options{}, answer(503, "Retry-After", "86400"))
	p.folder = t.TempDir()
	p.ends(unknown, s.url, "order-1")
	require.Len(t, s.sent(), 1)
	s.charged(0)
}

func rejectedAtOnce(t *testing.T, p program) {
	for _, status := range []int{400, 401, 403, 413} {
		s := serve(t, pspsim.Options{}, answer(status))
		p.folder = t.TempDir()
		p.ends(refused, s.url, "order-1")
		require.Len(t, s.sent(), 1, "%d is not tried again", status)
		s.charged(0)
	}
}

// rejectedAfterUnknown lets the first request pay, drops its response, and then refuses the retries with 401. A 401
// says nothing about the first request, so the program must report an unknown result, not a refusal.
func rejectedAfterUnknown(t *testing.T, p program) {
	s := serve(t, pspsim.Options{}, cut, answer(401), answer(401))
	p.ends(unknown, s.url, "order-1")
	p.ends(unknown, s.url, "order-1")
	s.charged(1)
	p.pays(s.url, "order-1")
	s.charged(1)
}

// strangeAnswer checks that a response which is not from payonce never counts as a payment, and that the API key is not
// sent on after a redirect.
func strangeAnswer(t *testing.T, p program) {
	elsewhere := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		t.Errorf("a redirect was followed, with Authorization %q", r.Header.Get("Authorization"))
	}))
	defer elsewhere.Close()
	for _, strange := range []action{answer(200), answer(302, "Location", elsewhere.URL), answer(307, "Location", elsewhere.URL)} {
		s := serve(t, pspsim.Options{}, strange)
		p.folder = t.TempDir()
		require.NotEqual(t, paid, p.run(s.url, "order-1", "1000").code)
		s.charged(0)
	}
	s := serve(t, pspsim.Options{}, answer(201))
	p.ends(unknown, s.url, "order-2")
}

func otherAmount(t *testing.T, p program) {
	s := serve(t, pspsim.Options{})
	p.pays(s.url, "order-1")
	end := p.run(s.url, "order-1", "999")
	require.Equal(t, refused, end.code)
	require.Contains(t, end.stderr, "key_reused")
	s.charged(1)
}

func calledWrong(t *testing.T, p program) {
	s := serve(t, pspsim.Options{})
	for _, words := range [][2]string{{"../order", "1000"}, {"order 1", "1000"}, {"order-1", "10.00"}, {"order-1", "0"}, {"", "1"}} {
		require.Equal(t, usage, p.run(s.url, words[0], words[1]).code, words)
	}
	require.Empty(t, s.sent())
	files, err := os.ReadDir(p.folder)
	require.NoError(t, err)
	require.Empty(t, files)
}
