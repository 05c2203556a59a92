//go:build slow

package upgrade

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v4"

	"github.com/payonce/payonce/internal/database/localpg/freeport"
	"github.com/payonce/payonce/internal/providers"
	"github.com/payonce/payonce/internal/rig/demoenv"
	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/internal/testkit/testenv"
	"github.com/payonce/payonce/sql"
)

// TestPromises checks that this version still has every public name of the last release, such as its commands, flags,
// SQL functions, JSON fields and metrics. New names are allowed.
func TestPromises(t *testing.T) {
	t.Parallel()
	program, err := testenv.Build(t.Context(), folder(t))
	require.NoError(t, err)
	kept, reads := promises(t, program), findVariables(t, program)
	content, err := readCompressed(namesFile)
	require.NoError(t, err)
	broken := strings.Split(strings.TrimSpace(string(content)), "\n")
	require.Greater(t, len(broken), 1000)
	broken = slices.DeleteFunc(broken, func(promise string) bool {
		name, isVariable := strings.CutPrefix(promise, "environment ")
		return isVariable && reads(name) || slices.Contains(kept, promise)
	})
	for _, pattern := range intendedBreaks {
		isIntended := regexp.MustCompile(pattern).MatchString
		assert.True(t, slices.ContainsFunc(broken, isIntended), "no name shows this break: %s", pattern)
		broken = slices.DeleteFunc(broken, isIntended)
	}
	require.Empty(t, broken, "programs that know the released version depend on these, which are gone or changed:\n%s",
		strings.Join(broken, "\n"))
}

// namesFile lists the commands, flags, JSON fields and other public names of the last release, one on each line.
const namesFile = "testdata/names.txt.gz"

// facts is a set of lines that describe a program's public interface, such as one line for each flag or JSON field.
type facts map[string]bool

func (f facts) add(format string, values ...any) { f[fmt.Sprintf(format, values...)] = true }

// promises runs a payonce program on the last release's data, and lists its public interface.
func promises(t *testing.T, program string) []string {
	t.Helper()
	f := facts{}
	f.commands(t, program, "")

	db := pgtest.Empty(t)
	conn := db.Conn(t)
	require.NoError(t, lastRelease.Restore(t.Context(), conn))
	skipLostRefundWait(t, conn)
	waiting := queryStrings(t, conn, waitingWebhooksSQL)
	runCommand(t, db, program, "migrate")
	f.functions(t, conn)
	f.outcomes(t, db.AppConn(t))
	f.objects(t, program, db.URL)
	f.server(t, program, db.AppURL, recorded(t, lastRelease), waiting)
	f.console(t, program, db.URL)
	f.consolePages(t, program, db)
	return slices.Sorted(maps.Keys(f))
}

var (
	helpCommand = regexp.MustCompile(`(?m)^  ([a-z][a-z-]*) +\S`)
	helpFlag    = regexp.MustCompile(`(?m)^ +(?:(-\w), | {4})--([\w-]+)(?:\[=true\|false\]| ([a-z]\w*))? {2,}(.*)$`)
	helpDefault = regexp.MustCompile(`\(default ([^)]*)\)$`)
	helpExit    = regexp.MustCompile(`(?s)Exit code: (.*?)\n\n`)
	exitNumber  = regexp.MustCompile(`\b(\d) `)
)

// commands lists commands, their flags with types and defaults, and exit codes.
func (f facts) commands(t *testing.T, program, path string) {
	t.Helper()
	output, err := exec.CommandContext(t.Context(), program, append(strings.Fields(path), "--help")...).Output()
	require.NoError(t, err)
	help := string(output)
	f.add("command payonce%s", path)
	for _, flag := range helpFlag.FindAllStringSubmatch(help, -1) {
		f.add("flag payonce%s --%s %s%s", path, flag[2], flag[3], flag[1])
		if value := helpDefault.FindStringSubmatch(flag[4]); value != nil && flag[2] != "actor" { // the default of --actor is the current user's name
			f.add("default payonce%s --%s %s", path, flag[2], value[1])
		}
	}
	if exit := helpExit.FindStringSubmatch(help); exit != nil {
		for _, code := range exitNumber.FindAllStringSubmatch(exit[1], -1) {
			f.add("exit payonce%s %s", path, code[1])
		}
	}
	// The root command lists its commands in several groups.
	_, lists, _ := strings.Cut(help, "\nUsage:\n")
	_, lists, _ = strings.Cut(lists, "\n\n")
	for list := range strings.SplitSeq(lists, "\n\n") {
		if title, _, _ := strings.Cut(list, ":"); slices.Contains([]string{"Aliases", "Examples", "Flags", "Global Flags"}, title) {
			continue
		}
		for _, command := range helpCommand.FindAllStringSubmatch(list, -1) {
			if command[1] != "help" && command[1] != "completion" {
				f.commands(t, program, path+" "+command[1])
			}
		}
	}
}

// findVariables returns a function that reports whether the program reads an environment variable that has no flag. A
// variable counts as read if a provider adapter looks it up, or if the binary contains its name.
func findVariables(t *testing.T, program string) func(name string) bool {
	t.Helper()
	keys, err := simulatorKeys()
	require.NoError(t, err)
	read, environment := map[string]bool{}, keys.Environment("http://"+freeport.Closed(), "http://"+freeport.Closed())
	_, err = providers.Configured(func(name string) string {
		read[name] = true
		return environment[name]
	}, nil)
	require.NoError(t, err)
	compiled, err := os.ReadFile(program)
	require.NoError(t, err)
	return func(name string) bool { return read[name] || bytes.Contains(compiled, []byte(name)) }
}

// functionsSQL lists the parameters and results of the public functions in the schema guard.
const functionsSQL = `
WITH called AS (
    SELECT p.*, p.oid::regproc::text AS name
      FROM pg_proc AS p
     WHERE p.pronamespace = 'guard'::regnamespace AND obj_description(p.oid, 'pg_proc') !~ '^Internal'
)
SELECT format('sql %s needs (%s)', c.name, array_to_string(c.proargnames[1:c.pronargs - c.pronargdefaults], ', ')) FROM called AS c
UNION ALL
SELECT format('sql %s parameter %s %s %s', c.name, i, c.proargnames[i], format_type(c.proargtypes[i - 1], NULL))
  FROM called AS c, generate_series(1, c.pronargs) AS i
UNION ALL
SELECT format('sql %s result %s', c.name, CASE WHEN c.prorettype = 'record'::regtype THEN 'rows' ELSE format_type(c.prorettype, NULL) END) FROM called AS c
UNION ALL
SELECT format('sql %s result %s %s %s', c.name, i - c.pronargs, c.proargnames[i], format_type(c.proallargtypes[i], NULL))
  FROM called AS c, generate_series(c.pronargs + 1, cardinality(c.proallargtypes)) AS i
UNION ALL
SELECT format('sql %s %s %s %s', a.attrelid::regclass, a.attnum, a.attname, format_type(a.atttypid, NULL))
  FROM pg_attribute AS a WHERE a.attrelid IN ('guard.result'::regclass, 'guard.opened_request'::regclass)`

func (f facts) functions(t *testing.T, conn *pgx.Conn) {
	t.Helper()
	for _, fact := range queryStrings(t, conn, functionsSQL) {
		f[fact] = true
	}
	for _, state := range sql.States {
		f["sqlstate "+state.Code+" "+state.Name] = true
	}
}

// outcomes calls the guard's functions so that each possible outcome occurs, and lists the outcomes.
func (f facts) outcomes(t *testing.T, conn *pgx.Conn) {
	t.Helper()
	const claim = "SELECT outcome || CASE WHEN recovered THEN ' recovered' ELSE '' END FROM guard.claim('s', %s, 'POST /p', sha256(%s)%s)"
	const fence = "(SELECT fence FROM guard.inspect('s', 'k'))"
	for _, sql := range []string{
		fmt.Sprintf(claim, "'k'", "'a'", ", '1 day', '2 days'"),
		fmt.Sprintf(claim, "'k'", "'a'", ""),
		fmt.Sprintf(claim, "'k'", "'b'", ""),
		"SELECT guard.is_held('s', 'k')::text",
		"SELECT state FROM guard.inspect('s', 'k')",
		"SELECT guard.hold('s', 'k', " + fence + ")::text",
		"SELECT guard.extend('s', 'k', " + fence + ", '1 minute')::text",
		"SELECT guard.release('s', 'k', 1)::text",
		fmt.Sprintf(claim, "'doubt'", "'a'", ""),
		"SELECT guard.abandon('s', 'doubt', (SELECT fence FROM guard.inspect('s', 'doubt')))::text",
		"SELECT state FROM guard.inspect('s', 'doubt')",
		fmt.Sprintf(claim, "'doubt'", "'a'", ", p_lease => '1 minute', p_ttl => '1 hour'"),
		"SELECT outcome FROM guard.complete('s', 'k', 1, 200, '{}', 'x')",
		"SELECT outcome FROM guard.complete('s', 'k', " + fence + ", 200, NULL, 'x')",
		"SELECT outcome FROM guard.complete('s', 'k', 1, 200, '{}', 'x')",
		"SELECT outcome FROM guard.complete('s', 'none', 1, 200, '{}', 'x')",
		fmt.Sprintf(claim, "'k'", "'a'", ""),
		"SELECT state FROM guard.inspect('s', 'k')",
		fmt.Sprintf(claim, "'free'", "'a'", ""),
		"SELECT guard.release('s', 'free', (SELECT fence FROM guard.inspect('s', 'free')))::text",
		fmt.Sprintf(claim, "''", "'a'", ""),
		fmt.Sprintf(claim, "'k'", "'a'", ", '0'"),
		fmt.Sprintf(claim, "'k'", "'a'", ", '1 minute', '1 second'"),
		"SELECT outcome FROM guard.claim('', 'k', 'POST /p', sha256('a'))",
		"SELECT outcome FROM guard.claim('s', 'k', '', sha256('a'))",
		"SELECT outcome FROM guard.claim('s', 'k', 'POST /p', 'a')",
		"SELECT guard.release('s', 'k', NULL)::text",
		"SELECT outcome FROM guard.complete('s', 'k', 1, 99, '{}', 'x')",
		"SELECT outcome FROM guard.complete('s', 'k', 1, 200, '[]', 'x')",
	} {
		var answer *string
		err := conn.QueryRow(t.Context(), sql).Scan(&answer)
		got := "nothing"
		if answer != nil {
			got = *answer
		}
		if err != nil {
			got = regexp.MustCompile(`SQLSTATE \w+`).FindString(err.Error())
			require.NotEmpty(t, got, err)
		}
		f.add("call %d %s: %s", len(f.with("call ")), sql, got)
	}
}

func (f facts) with(prefix string) (found []string) {
	for fact := range f {
		if strings.HasPrefix(fact, prefix) {
			found = append(found, fact)
		}
	}
	return found
}

// objects lists the fields of what commands print with --json.
func (f facts) objects(t *testing.T, program, url string) {
	t.Helper()
	for _, command := range []string{
		"version", "doctor", "apikey list", "keys list", "keys list --state in_doubt", "keys show shop charge-in-doubt",
		"keys show shop charge-given-up", "keys show shop charge-paid-wechat", "orders show parted", "orders show running",
		"orders show sold-out", "cases list", "cases list --state resolved", "orders list", "payments list", "refunds list", "orders find parted",
		"orders show dispute_open", "statement log --from 2027-01-01 --to 2027-01-31",
		"statement show 2025-10", "statement imports 2027-01", "events list parted",
		"orders show saved", "orders show by-hand", "orders show voucher", "keys show app stored",
		"orders show inquired", "orders show till-rejected", "keys show app job-done",
		"orders show dispute_partly_won", "keys show app noted", "keys show app paid",
		"keys show app renewed", "keys list --state unsettled", "keys list --state dropped", "keys find noted --step charge",
		"orders show refused", "orders show refused-blocked", "orders show passed-on",
		"keys list --state released", "keys find released",
		"orders show held", "orders show held-delivered", "orders list --state owed",
		"orders show refused-for-good",
		"statement show 2027-01-09", "orders show long-pending",
		"orders show written-off", "orders show imported-paid", "orders show short-transfer",
	} {
		args := append(strings.Fields(command), "--json")
		if args[0] == "statement" {
			args[len(args)-1] = "--format=json"
		}
		if command != "version" {
			args = append(args, "--database-url", url)
		}
		output, _ := exec.CommandContext(t.Context(), program, args...).Output() // the doctor reports problems, so ignore the exit code
		decoder := json.NewDecoder(strings.NewReader(string(output)))
		for {
			var object any
			err := decoder.Decode(&object)
			if err == io.EOF {
				break
			}
			require.NoError(t, err, "%s: %s", command, output)
			f.fields("json payonce "+command+" ", object)
		}
	}
}

// fields lists the members of a JSON value with their types.
func (f facts) fields(path string, value any) {
	switch value := value.(type) {
	case map[string]any:
		for name, member := range value {
			f.fields(path+"."+name, member)
		}
	case []any:
		for _, member := range value {
			f.fields(path+"[]", member)
		}
	case nil:
		f.add("%s", path)
	default:
		f.add("%s", path)
		f.add("%s %T", path, value)
	}
}

var (
	metricType   = regexp.MustCompile(`(?m)^# TYPE (payonce_\w+) (\w+)$`)
	metricSample = regexp.MustCompile(`(?m)^(payonce_\w+)\{([^}]*)\}`)
	metricLabel  = regexp.MustCompile(`(\w+)="`)
)

// metrics lists the metrics of a scrape, with their types and labels.
func (f facts) metrics(prefix, scrape string) {
	for _, metric := range metricType.FindAllStringSubmatch(scrape, -1) {
		f.add("%s %s %s", prefix, metric[1], metric[2])
	}
	for _, sample := range metricSample.FindAllStringSubmatch(scrape, -1) {
		for _, label := range metricLabel.FindAllStringSubmatch(sample[2], -1) {
			f.add("%s %s label %s", prefix, sample[1], label[1])
		}
	}
}

// console lists the metrics of `payonce console`. It exports those of the guard once it has counted the keys.
func (f facts) console(t *testing.T, program, url string) {
	t.Helper()
	probes, err := freeport.Address(t.Context())
	require.NoError(t, err)
	console := startServer(t, demoenv.ServerOptions{
		Binary: program, Dir: folder(t), Name: "console", Args: []string{"console", "--probe-listen", probes},
		Environment: []string{"PAYONCE_DATABASE_URL=" + url},
	})
	defer console.Kill()
	s := scenario{t: t, server: "http://" + probes}
	scrape := s.poll(call{Method: http.MethodGet, Path: "/metrics"}, http.StatusOK, "dropped_doubts")
	f.metrics("console metric", scrape.Body)
}

// server starts a server, and lists its merchant webhooks, its metrics and its OpenAPI description.
func (f facts) server(t *testing.T, program, url string, calls map[string]call, waiting []string) {
	t.Helper()
	keys, err := simulatorKeys()
	require.NoError(t, err)
	simulator, err := demoenv.NewSimulator(t.Context(), keys, "http://"+freeport.Closed())
	require.NoError(t, err)
	t.Cleanup(simulator.Close)
	var receiving sync.Mutex
	waiting = append(waiting, "order_confirmation:counted")
	told := map[string]bool{}
	receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		receiving.Lock()
		defer receiving.Unlock()
		var message map[string]any
		if json.NewDecoder(r.Body).Decode(&message) != nil || !slices.Contains(waiting, r.Header.Get("Idempotency-Key")) {
			return
		}
		kind := fmt.Sprintf("message %v ", message["kind"])
		f.add("%s%s %s Idempotency-Key=%v %t", kind, r.Method, r.Header.Get("Content-Type"), message["id"], message["id"] == r.Header.Get("Idempotency-Key"))
		f.fields(kind, message)
		told[r.Header.Get("Idempotency-Key")] = true
	}))
	t.Cleanup(receiver.Close)
	dir := folder(t)
	start := func(name string, args ...string) string {
		return startServer(t, demoenv.ServerOptions{
			Binary: program, Dir: dir, Name: name, Args: args,
			Environment: append(simulator.Environment("http://"+freeport.Closed()), "PAYONCE_DATABASE_URL="+url,
				"PAYONCE_OUTBOX_URL="+receiver.URL, "PAYONCE_OUTBOX_SECRET="+demoenv.WebhookSecret),
		}).URL()
	}
	probes, err := freeport.Address(t.Context())
	require.NoError(t, err)
	server := start("server", "serve", "--probe-listen", probes)
	for _, c := range append(slices.Collect(maps.Values(calls)), call{Method: http.MethodPost, Path: "/webhooks/stripe", Body: "{}"}) {
		if c.Answer.Status != 0 || c.Key == "" {
			_, err := c.send(t.Context(), server)
			require.NoError(t, err)
		}
	}
	// payonce treats the restored dump as a loss of commits. It accepts a card charge only after it has searched
	// Stripe's event list for lost payments, so retry until the charge succeeds.
	counted := call{Method: http.MethodPost, Path: "/v1/charges", Key: "counted", Body: `{"order_id":"counted",
		"provider":"stripe","payment_method":"pm_card_visa","amount":1000,"currency":"USD","subject":"Tea"}`}
	require.Eventually(t, func() bool {
		got, err := counted.send(t.Context(), server)
		return err == nil && got.Status == http.StatusCreated
	}, 3*time.Minute, time.Second)
	require.EventuallyWithT(t, func(t *assert.CollectT) {
		receiving.Lock()
		defer receiving.Unlock()
		assert.Empty(t, slices.DeleteFunc(slices.Clone(waiting), func(id string) bool { return told[id] }), "undelivered")
	}, time.Minute, 50*time.Millisecond)
	receiver.Close()

	read := func(path string) string {
		address := map[string]string{"/metrics": "http://" + probes, "/openapi.yaml": server}[path]
		got, err := call{Method: http.MethodGet, Path: path}.send(t.Context(), address)
		require.NoError(t, err)
		require.Equal(t, http.StatusOK, got.Status)
		return got.Body
	}
	// The reconciler's metric appears only after it has processed the work that was due, so wait for it.
	metrics := read("/metrics")
	for began := time.Now(); time.Since(began) < time.Minute && !strings.Contains(metrics, "\npayonce_reconciler_findings_total{"); metrics = read("/metrics") {
		time.Sleep(100 * time.Millisecond)
	}
	f.metrics("metric", metrics)
	var document map[string]any
	require.NoError(t, yaml.Unmarshal([]byte(read("/openapi.yaml")), &document))
	for path, operations := range document["paths"].(map[string]any) {
		f.openAPI(document, "http "+path, operations)
	}

	// If the proxy starts and responds, it has accepted the routes file.
	start("proxy", "proxy", "--upstream", server, "--routes", "testdata/routes.yaml")
	f.add("routes testdata/routes.yaml")
}

// unseen lists the OpenAPI keywords that the comparison ignores, because no client program depends on them. Bounds
// such as maxLength are ignored too, because a release may relax them.
var unseen = []string{
	"description", "summary", "example", "examples", "operationId", "tags", "title", "externalDocs", "pattern", "security",
	"minimum", "maximum", "minLength", "maxLength", "minItems", "maxItems", "additionalProperties", "unevaluatedProperties",
}

// problems lists the problems of a response, which are its examples.
func (f facts) problems(document map[string]any, path string, examples map[string]any) {
	all := document["components"].(map[string]any)["examples"].(map[string]any)
	for code := range examples {
		problem := all[code].(map[string]any)["value"].(map[string]any)
		for _, name := range []string{"type", "status", "code", "retry"} {
			f.add("%s %s const %v", path, name, problem[name])
		}
	}
}

// openAPI lists routes, parameters, fields, statuses and constants. It follows each $ref, so renaming a component does
// not count as a change.
func (f facts) openAPI(document map[string]any, path string, node any) {
	switch node := node.(type) {
	case map[string]any:
		if reference, ok := node["$ref"].(string); ok {
			var target any = document
			for _, name := range strings.Split(strings.TrimPrefix(reference, "#/"), "/") {
				target = target.(map[string]any)[name]
			}
			f.openAPI(document, path, target)
			return
		}
		if name, ok := node["name"].(string); ok && node["in"] != nil {
			f.add("%s parameter %v %s %v", path, node["in"], name, node["required"])
			return
		}
		for name, member := range node {
			switch {
			case name == "examples" && strings.HasSuffix(path, "problem+json"):
				f.problems(document, path, member.(map[string]any))
			case slices.Contains(unseen, name):
			case slices.Contains([]string{"allOf", "oneOf", "anyOf", "schema", "content", "properties", "responses", "parameters"}, name):
				f.openAPI(document, path, member)
			case name == "required" && strings.Contains(path, "requestBody"):
				f.add("%s needs %v", path, member)
			default:
				f.openAPI(document, path+" "+name, member)
			}
		}
	case []any:
		for _, member := range node {
			f.openAPI(document, path, member)
		}
	default:
		f.add("%s %v", path, node)
	}
}
