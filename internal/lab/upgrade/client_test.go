//go:build slow

package upgrade

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/lab/pgtest"
	"github.com/payonce/payonce/internal/lab/stage"
)

func TestMain(m *testing.M) { pgtest.Main(m) }

var buildReleased = sync.OnceValues(func() (string, error) { return BuildReleased(context.Background()) })

// released is the folder with the programs of the released version.
func released(t *testing.T) string {
	t.Helper()
	dir, err := buildReleased()
	require.NoError(t, err)
	return dir
}

var worth = regexp.MustCompile(`(?m)^.*("level":"(ERROR|WARN)"|panic).*$`)

// folder is one for servers; a test that fails shows what went wrong in their logs.
func folder(t *testing.T) string {
	t.Helper()
	dir, remove, err := stage.Folder("")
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

// apiKey is that of merchant shop.
const apiKey = "sk_upgrade"

// call is a request and what came of it.
type call struct {
	Method, Path, Key, Body string
	Answer                  answer
}

// answer is what of an answer a client depends on. Its first four fields are the
// same each time.
type answer struct {
	Status               int
	Type, Location, Body string
	RetryAfter           string `json:",omitempty"`
}

var client = &http.Client{Timeout: time.Minute}

func (c call) send(ctx context.Context, server string) (answer, error) {
	request, err := http.NewRequestWithContext(ctx, c.Method, server+c.Path, strings.NewReader(c.Body))
	if err != nil {
		return answer{}, err
	}
	request.Header.Set("Authorization", "Bearer "+apiKey)
	if c.Key != "" {
		request.Header.Set("Idempotency-Key", c.Key)
	}
	response, err := client.Do(request)
	if err != nil {
		return answer{}, err
	}
	content, err := io.ReadAll(response.Body)
	header := response.Header
	return answer{
		Status: response.StatusCode, Type: header.Get("Content-Type"), Location: header.Get("Location"), Body: string(content),
		RetryAfter: header.Get("Retry-After"),
	}, errors.Join(err, response.Body.Close())
}
