package providers_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/database/localpg/freeport"
	"github.com/payonce/payonce/internal/providers"
	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/testkit/psptest"
)

func TestDescriptorsDeclareWhatTheyRead(t *testing.T) {
	t.Parallel()
	for _, d := range providers.All() {
		declared, read := map[string]bool{}, map[string]bool{}
		for _, setting := range d.Settings {
			for _, key := range setting.Keys() {
				declared[key] = true
			}
		}
		_, err := d.New(&psp.Settings{Name: strings.ToLower, Lookup: func(key string) string {
			read[key] = true
			return ""
		}}, nil)
		require.Error(t, err)
		require.Equal(t, declared, read, d.Name)
	}
}

func TestFromMap(t *testing.T) {
	t.Parallel()
	env := psptest.Keys(t).Configure("http://"+freeport.Closed(), "http://"+freeport.Closed())
	for _, d := range providers.All() {
		values := map[string]string{}
		for _, setting := range d.Settings {
			key, value := setting.Key, env(providers.Variable(d.Name, setting.Key))
			if setting.Secret && value != "" {
				path := filepath.Join(t.TempDir(), key)
				require.NoError(t, os.WriteFile(path, []byte(value), 0o600))
				key, value = key+"_file", path
			}
			values[key] = value
		}
		provider, err := providers.FromMap(d.Name, values, nil)
		require.NoError(t, err)
		require.Equal(t, d.Name, provider.Name())
	}
	_, err := providers.FromMap("stripe", nil, nil)
	require.ErrorContains(t, err, "secret_key or secret_key_file is needed")
	_, err = providers.FromMap("stripe", map[string]string{"secretkey": "x"}, nil)
	require.ErrorContains(t, err, `unknown setting "secretkey"`)
	_, err = providers.FromMap("strip", nil, nil)
	require.ErrorContains(t, err, `unknown provider "strip"`)
}
