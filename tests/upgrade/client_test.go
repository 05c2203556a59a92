//go:build slow

package upgrade

import (
	"bytes"
	"context"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/rig/apiclient"
	"github.com/payonce/payonce/internal/rig/demoenv"
	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/internal/testkit/servertest"
)

func TestMain(m *testing.M) { pgtest.Main(m) }

// lastRelease is the only release whose programs must work with this version.
var lastRelease = Releases[len(Releases)-1]

func forEachRelease(t *testing.T, releases []Release, test func(*testing.T, Release)) {
	t.Parallel()
	for _, release := range releases {
		t.Run(release.Name(), func(t *testing.T) {
			t.Parallel()
			test(t, release)
		})
	}
}

// building keeps parallel tests from compiling the same release.
var building sync.Mutex

func releasedProgram(t *testing.T, release Release) string {
	t.Helper()
	building.Lock()
	defer building.Unlock()
	dir, err := release.Build(t.Context())
	require.NoError(t, err)
	return filepath.Join(dir, "payonce")
}

func runCommand(t *testing.T, db *pgtest.DB, program string, args ...string) string {
	t.Helper()
	command := exec.CommandContext(t.Context(), program, append(args, "--database-url", db.URL)...)
	command.Env = append(command.Environ(), "PAYONCE_ROLE=payonce_app") // A test's database is open, and lacks its grants.
	output, err := command.CombinedOutput()
	require.NoError(t, err, "%s", output)
	return string(output)
}

// skipLostRefundWait turns off a ten-minute wait that would slow the test. Call it before the server starts.
//
// Restoring a dump counts as a loss of commits. After a loss, payonce sends the merchant webhook of a failed refund
// only when ten minutes have passed and it has looked up the order at the provider.
func skipLostRefundWait(t *testing.T, conn *pgx.Conn) {
	t.Helper()
	_, err := conn.Exec(t.Context(), "ALTER DATABASE "+conn.Config().Database+" SET payonce.test_lost_refund_wait = '0'")
	require.NoError(t, err)
}

var startServer = servertest.Start

func queryStrings(t *testing.T, conn *pgx.Conn, sql string) []string {
	t.Helper()
	rows, err := conn.Query(t.Context(), sql)
	require.NoError(t, err)
	found, err := pgx.CollectRows(rows, pgx.RowTo[string])
	require.NoError(t, err)
	return found
}

// stripeKey never changes, because the dumps since 0.12.0 identify their Stripe account by its hash.
var stripeKey = "sk_test_" + strings.Repeat("0", 32)

func simulatorKeys() (*pspsim.Keys, error) {
	shared, err := pspsim.SharedKeys()
	if err != nil {
		return nil, err
	}
	keys := *shared
	keys.StripeSecretKey = stripeKey
	return &keys, nil
}

var worth = regexp.MustCompile(`(?m)^.*("level":"(ERROR|WARN)"|panic).*$`)

// folder returns a folder for the servers' files. If the test fails, it prints the errors in their logs.
func folder(t *testing.T) string {
	t.Helper()
	dir, remove, err := demoenv.Folder("")
	require.NoError(t, err)
	t.Cleanup(func() {
		logs, _ := filepath.Glob(filepath.Join(dir, "*.log"))
		for _, path := range logs {
			if log, err := os.ReadFile(path); t.Failed() && err == nil {
				found := worth.FindAll(log, 20)
				t.Logf("%s, which ends with %s\n%s", filepath.Base(path), log[max(0, len(log)-300):], bytes.Join(found, []byte("\n")))
			}
		}
		_ = remove()
	})
	return dir
}

// apiKey is the API key of the merchant "shop".
const apiKey = "sk_upgrade"

// call is a request with its response.
type call struct {
	Method, Path, Key, Body string
	Answer                  answer
}

// answer holds the parts of a response that a client depends on. Its first four fields must be the same on every retry.
type answer struct {
	Status               int
	Type, Location, Body string
	RetryAfter           string `json:",omitempty"`
}

// send sends the request, and retries after server_busy. On a busy machine, a server that has just started gives that
// error while its database connections are still opening.
func (c call) send(ctx context.Context, server string) (answer, error) {
	got := apiclient.Client{
		URL: server, APIKey: apiKey, HTTP: &http.Client{Timeout: time.Minute}, Retry: apiclient.Retry{While: apiclient.Response.IsBusy, Times: 9},
	}.Send(ctx, c.Method, c.Path, c.Key, c.Body)
	return answer{got.Status, got.Header.Get("Content-Type"), got.Header.Get("Location"), got.Body, got.Header.Get("Retry-After")}, got.Err
}
