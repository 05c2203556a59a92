package docs_test

import (
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// The README's first command names the real cause when it cannot build payonce.
func TestFirstCommandNamesTheCause(t *testing.T) {
	t.Parallel()
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusForbidden)
	}))
	t.Cleanup(proxy.Close)
	withoutGo := t.TempDir()
	for _, name := range []string{"bash", "cat", "dirname"} {
		program, err := exec.LookPath(name)
		require.NoError(t, err)
		require.NoError(t, os.Symlink(program, filepath.Join(withoutGo, name)))
	}
	const isMissing, isBlocked = "there is none in the PATH", "set GOPROXY"
	for name, test := range map[string]struct{ setting, want, wantNot string }{
		"no Go":        {"PATH=" + withoutGo, isMissing, isBlocked},
		"no toolchain": {"GOTOOLCHAIN=go1.99.0+auto", `(?s)go1\.99\.0.*403 Forbidden.*` + isBlocked, isMissing},
		"no modules":   {"GOTOOLCHAIN=local", `(?s)downloading .*403 Forbidden.*` + isBlocked, isMissing},
		"another flaw": {"GOFLAGS=-no-such-flag", "unknown flag -no-such-flag", isBlocked},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			build := exec.CommandContext(t.Context(), "../scripts/build.sh")
			build.Env = append(os.Environ(), "GOPROXY="+proxy.URL, "GONOPROXY=none", "GOMODCACHE="+t.TempDir(), test.setting)
			output, err := build.CombinedOutput()
			require.Error(t, err)
			require.Regexp(t, test.want, string(output))
			require.NotContains(t, string(output), test.wantNot)
			require.LessOrEqual(t, strings.Count(string(output), "403 Forbidden"), 1, "Go's error is printed once")
		})
	}
}
