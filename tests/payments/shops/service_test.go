//go:build slow

package shops

import (
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strings"

	"github.com/stretchr/testify/require"
)

// prepareMachine returns the checklist with its system folders moved into a temporary one, and an existing user as the
// service's. Under root, as in CI, that user is nobody, so the service can read only what the checklist gives it.
func (r *reader) prepareMachine(page string) string {
	account, err := user.Current()
	if os.Getuid() == 0 {
		account, err = user.Lookup("nobody")
	}
	require.NoError(r.t, err)
	group, err := user.LookupGroupId(account.Gid)
	require.NoError(r.t, err)

	r.machine = r.t.TempDir()
	for _, folder := range []string{"..", ".", "etc", "etc/systemd", "etc/systemd/system", "bin"} {
		require.NoError(r.t, os.MkdirAll(filepath.Join(r.machine, folder), 0o755))
		require.NoError(r.t, os.Chmod(filepath.Join(r.machine, folder), 0o755))
	}
	move := strings.NewReplacer(
		"/etc/", r.machine+"/etc/", "/usr/local/bin", r.machine+"/bin",
		"id payonce", "id "+account.Username, "User=payonce", "User="+account.Username, "-g payonce", "-g "+group.Name,
	)
	r.writeFile("payonce.service", move.Replace(readPage(r.t, "deploy/systemd/payonce.service")))
	// The service also needs the test's own settings, which are its port and the simulated providers' addresses.
	own := slices.DeleteFunc(slices.Clone(r.env), func(s string) bool { return !strings.HasPrefix(s, "PAYONCE_") })
	r.env = append(r.env, "MACHINE="+r.machine, "SERVICE_ENVIRONMENT="+strings.Join(own, " "))
	return formatStep(readPage(r.t, "tests/payments/shops/testdata/machine.sh")) + move.Replace(page)
}

// requireSecretsArePrivate checks the checklist's folder and the service's.
func (r *reader) requireSecretsArePrivate() {
	setup, service := filepath.Join(r.folder, "payonce-setup"), filepath.Join(r.machine, "etc/payonce-server")
	for folder, forbidden := range map[string]fs.FileMode{setup: 0o077, service: 0o027} {
		require.FileExists(r.t, filepath.Join(folder, "server-url.txt"))
		require.NoError(r.t, filepath.Walk(folder, func(path string, file fs.FileInfo, err error) error {
			require.NoError(r.t, err)
			require.Zero(r.t, file.Mode()&forbidden, "%s is %s", path, file.Mode())
			return nil
		}))
	}
	require.NoFileExists(r.t, filepath.Join(service, "owner-url.txt"))
}
