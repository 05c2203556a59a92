//go:build slow && nightly && unix

package conformance_test

import (
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"encoding/hex"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/clientapps"
)

// javaCollector keeps whatever a tracer's agent exports, in any protocol.
type javaCollector struct {
	mu       sync.Mutex
	received []byte
}

func (c *javaCollector) ServeHTTP(_ http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	if plain, err := gzip.NewReader(bytes.NewReader(body)); err == nil {
		body, _ = io.ReadAll(plain)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.received = append(c.received, body...)
}

func (c *javaCollector) contains(text string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return bytes.Contains(c.received, []byte(text))
}

// listAgentSettings returns environment variables that make a tracer send its spans to the given address, and nothing
// anywhere else.
func listAgentSettings(agent, address string) []string {
	return map[string][]string{
		"opentelemetry-javaagent": {
			"OTEL_EXPORTER_OTLP_ENDPOINT=http://" + address, "OTEL_BSP_SCHEDULE_DELAY=100", "OTEL_METRICS_EXPORTER=none",
			"OTEL_INSTRUMENTATION_COMMON_DB_STATEMENT_SANITIZER_ENABLED=false", "OTEL_INSTRUMENTATION_JDBC_EXPERIMENTAL_SQLCOMMENTER_ENABLED=true",
		},
		"sentry": {"SENTRY_DSN=http://public@" + address + "/1", "SENTRY_TRACESSAMPLERATE=1", "SENTRY_SENDDEFAULTPII=true"},
		"dd-java-agent": {
			"DD_TRACE_AGENT_URL=http://" + address, "DD_DBM_PROPAGATION_MODE=full", "DD_INSTRUMENTATION_TELEMETRY_ENABLED=false",
			"DD_REMOTE_CONFIGURATION_ENABLED=false", "DD_JMXFETCH_ENABLED=false", "DD_RUNTIME_METRICS_ENABLED=false",
			"DD_TRACE_HEALTH_METRICS_ENABLED=false", "DD_CRASHTRACKING_ENABLED=false",
		},
	}[agent]
}

// sendToTracedRoutes makes each route of TracedController succeed, decline and fail, and returns the responses' bodies.
func sendToTracedRoutes(t *testing.T, s *target) (bodies []string) {
	for _, route := range []string{"plain", "transaction", "filter"} {
		for _, status := range []string{"201", "402", "500"} {
			bodies = append(bodies, s.expect(t, newRequest("/traced/"+route+"?status="+status), status).body)
		}
	}
	return bodies
}

// TestJavaTracers checks that no tracer records a stored response. It runs a Spring app under each tracer, with both
// annotated routes and routes behind the servlet filter. Each handler responds with a random UUID, which is easy to
// search for in the exported traces and logs.
func TestJavaTracers(t *testing.T) {
	t.Parallel()
	root := findRoot(t)
	cache, err := clientapps.FindMavenCache(t.Context(), root)
	require.NoError(t, err)
	jars := strings.Split(strings.TrimSpace(readFile(t, cache+"/tracers.classpath")), ":")
	command, err := clientapps.Build(t.Context(), root, t.TempDir(), "java/boot4-jpa")
	require.NoError(t, err)
	server := startServer(t)
	for _, agent := range []string{"opentelemetry-javaagent", "sentry", "dd-java-agent"} {
		t.Run(agent, func(t *testing.T) {
			spans := &javaCollector{}
			collector := httptest.NewServer(spans)
			t.Cleanup(collector.Close)
			own := slices.DeleteFunc(slices.Clone(jars), func(path string) bool { return !strings.Contains(path, "/"+agent+"/") })
			traced := slices.Insert(slices.Clone(command), 1, "-javaagent:"+own[0])
			if agent == "sentry" { // Sentry's starter is a library, not an agent, and traces requests but not statements.
				traced = slices.Clone(command)
				traced[slices.Index(traced, "-cp")+1] += ":" + strings.Join(own, ":")
			}
			s := &target{runtime: "java", tutorial: true, env: listAgentSettings(agent, collector.Listener.Addr().String())}
			s.setUp(t, server, func(string) []string { return traced })

			s.expect(t, s.newPurchase(t, "/purchases", "").request, "201", "201 replay")
			bodies := sendToTracedRoutes(t, s)
			s.expect(t, newRequest("/capture"), "204", "204 replay")
			await(t, "the last request's spans are exported", func() bool { return spans.contains("/capture") })
			require.Equal(t, agent != "sentry", spans.contains("complete_request"), "an agent traces the guard's statements")
			for _, body := range bodies {
				forms := []string{body, hex.EncodeToString([]byte(body)), strings.ToUpper(hex.EncodeToString([]byte(body)))}
				for offset := range 3 { // A text's base64 form depends on its offset in the input, so try all three.
					forms = append(forms, base64.StdEncoding.EncodeToString([]byte(body[offset:offset+30])))
				}
				require.False(t, slices.ContainsFunc(forms, spans.contains), "a span holds the body %s", body)
			}
		})
	}
}
