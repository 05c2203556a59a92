package cli

import (
	"bytes"
	"context"
	"log/slog"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/merchants"
	"github.com/payonce/payonce/internal/testkit/pgtest"
)

func TestUnlistedMerchantsAreReported(t *testing.T) {
	t.Parallel()
	db, file := pgtest.New(t), filepath.Join(t.TempDir(), "merchants.yaml")
	writeMerchants(t, file, "tea")
	create := func(merchant, file string) string {
		var key, warning bytes.Buffer
		root := newRoot()
		root.SetArgs([]string{"apikey", "create", "--database-url", db.URL, "--merchant", merchant, "--merchants", file})
		root.SetOut(&key)
		root.SetErr(&warning)
		require.NoError(t, execute(t.Context(), root))
		require.Regexp(t, `^sk_\S+\n$`, key.String())
		return warning.String()
	}
	set, err := merchants.Source{Path: file, Env: lookupIn(nil)}.Load()
	require.NoError(t, err)
	// A server runs watchAccounts when it starts, and after each reload.
	watch := func() string {
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		lines := make(logChannel, 10)
		go watchAccounts(ctx, db.AppConn(t), set, slog.New(slog.NewTextHandler(lines, nil)))
		var log string
		for !strings.Contains(log, "webhooks are not signed") { // the last warning
			select {
			case line := <-lines:
				log += line
			case <-time.After(time.Minute):
				t.Fatal(log)
			}
		}
		require.NotContains(t, log, "could not check")
		return log
	}
	examine := func() (string, int) { return command(t, "", "doctor", "--database-url", db.URL, "--merchants", file) }

	require.Empty(t, create("tea", file))
	require.Contains(t, create("tea", file+".missing"), "cannot tell")
	text, usualCode := examine()
	require.NotContains(t, text+watch(), "unlisted")

	require.Contains(t, create("Tea", file), `does not list merchant "Tea"`)
	text, code := examine()
	require.Regexp(t, `NOTE  merchant_unlisted: .*\["Tea"\]`, text)
	require.Equal(t, usualCode, code)
	require.Regexp(t, `WARN msg="unlisted merchants .*Tea`, watch())

	run(t, db.Conn(t), "UPDATE payments.api_keys SET revoked_at = now() WHERE merchant = 'Tea'")
	require.NotContains(t, watch(), "unlisted")
	run(t, db.Conn(t), "DROP FUNCTION payments.list_unlisted_merchants") // as on the functions of 0.9.0
	require.NotContains(t, watch(), "unlisted")
	_, code = examine()
	require.Equal(t, usualCode, code)
}
