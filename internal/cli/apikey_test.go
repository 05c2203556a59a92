package cli

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/apikeys"
	"github.com/payonce/payonce/internal/testkit/pgtest"
)

// An API key is created, found by its hash, and refused everywhere once it is
// revoked.
func TestAPIKeyIsMadeAndRevoked(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t)
	text, code := command(t, "", "apikey", "list", "--database-url", db.URL)
	require.Zero(t, code)
	require.Equal(t, "no such API keys\n", text)

	text, code = command(t, "", "apikey", "create", "--merchant", "shop", "--label", "till 3", "--database-url", db.URL)
	require.Zero(t, code, text)
	apiKey := strings.TrimSuffix(text, "\n")
	require.Regexp(t, `^sk_live_[\w-]{43}$`, apiKey, "256 random bits")
	other, code := command(t, "", "apikey", "create", "--merchant", "shop", "--database-url", db.URL)
	require.Zero(t, code, other)
	require.NotEqual(t, text, other)

	// The database stores only the key's hash, which cannot be used to
	// authenticate.
	hash := sha256.Sum256([]byte(apiKey))
	stored := one(t, db.Conn(t), `SELECT pg_catalog.string_agg(a::text, ' ') FROM payments.api_keys AS a`)
	require.Contains(t, stored, hex.EncodeToString(hash[:]))
	require.NotContains(t, stored, apiKey)
	require.NotContains(t, stored, hex.EncodeToString([]byte(apiKey)))

	pool, err := pgxpool.New(t.Context(), db.AppURL)
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	server := apikeys.NewAuthenticator(pool)
	caller, err := server.Caller(t.Context(), apiKey)
	require.NoError(t, err)
	require.Equal(t, apikeys.Caller{Merchant: "shop", May: apikeys.MayRefund}, caller)
	_, err = server.Caller(t.Context(), apiKey+"x")
	require.ErrorIs(t, err, apikeys.ErrUnknown)

	text, code = command(t, "", "apikey", "list", "--merchant", "shop", "--database-url", db.URL)
	require.Zero(t, code)
	id := apikeys.DeriveID(apiKey)
	require.Regexp(t, `(?m)^`+id+` +shop +till 3 +refund +\S+Z +\S+:00:00Z +-$`, text)
	require.NotContains(t, text, apiKey)

	text, code = command(t, "", "apikey", "revoke", id, "--database-url", db.URL)
	require.Zero(t, code, text)
	require.Equal(t, "API key "+id+" of merchant shop (till 3) revoked\n", text)
	_, err = apikeys.NewAuthenticator(pool).Caller(t.Context(), apiKey)
	require.ErrorIs(t, err, apikeys.ErrUnknown, "a server that never saw it refuses it at once")
	require.Eventually(t, func() bool {
		_, err := server.Caller(t.Context(), apiKey)
		return errors.Is(err, apikeys.ErrUnknown)
	}, 30*time.Second, 100*time.Millisecond, "a server that knew it still takes it")
	caller, err = server.Caller(t.Context(), strings.TrimSuffix(other, "\n"))
	require.NoError(t, err)
	require.Equal(t, "shop", caller.Merchant, "the merchant's other key goes on")

	text, code = command(t, "", "apikey", "revoke", id, "--database-url", db.URL)
	require.Zero(t, code)
	require.Contains(t, text, "was revoked before, at ")
	text, code = command(t, "", "apikey", "list", "--json", "--database-url", db.URL)
	require.Zero(t, code)
	var first apikeys.Key
	require.NoError(t, json.Unmarshal([]byte(strings.SplitN(text, "\n", 2)[0]), &first))
	require.Equal(t, id, first.ID)
	require.NotNil(t, first.RevokedAt)

	// A label from a terminal that does not use UTF-8 is stored with a
	// replacement character.
	text, code = command(t, "", "apikey", "create", "--merchant", "shop", "--label", "caf\xe9", "--database-url", db.URL)
	require.Zero(t, code, text)
	require.Equal(t, "caf\ufffd", one(t, db.Conn(t), `SELECT label FROM payments.api_keys WHERE label LIKE 'caf%'`))
}

func TestAPIKeysThatAreRejected(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t)
	text, code := command(t, "", "apikey", "revoke", "0123456789abcdef", "--database-url", db.URL)
	require.Equal(t, exitRefused, code)
	require.Contains(t, text, "there is no API key with the id 0123456789abcdef")
	for _, id := range []string{"%", "0123456789abcde", "0123456789ABCDEF", "sk_live_x"} {
		text, code = command(t, "", "apikey", "revoke", id, "--database-url", db.URL)
		require.Equal(t, exitFailed, code)
		require.Contains(t, text, "p_key_id must be 16 hexadecimal digits")
	}
	// The name "webhook" is reserved for the scope of provider webhooks. Empty
	// and overlong names are refused too.
	for _, merchant := range []string{"webhook", "", strings.Repeat("m", 256)} {
		text, code = command(t, "", "apikey", "create", "--merchant", merchant, "--database-url", db.URL)
		require.Equal(t, exitFailed, code)
		require.Contains(t, text, "payonce: --merchant must have 1 to 255 characters and not be webhook")
	}
	text, code = command(t, "", "apikey", "create", "--merchant", "shop", "--may", "pay", "--database-url", db.URL)
	require.Equal(t, exitFailed, code)
	require.Contains(t, text, "payonce: --may must be read, charge or refund")
	// The server's role can neither create, list nor revoke API keys.
	for _, args := range [][]string{{"create", "--merchant", "shop"}, {"list"}, {"revoke", "0123456789abcdef"}} {
		text, code = command(t, "", append(append([]string{"apikey"}, args...), "--database-url", db.AppURL)...)
		require.Equal(t, exitFailed, code)
		require.Contains(t, text, "(SQLSTATE 42501): connect as the owner", args)
	}
}

func TestASecondMerchantNeedsAMerchantsFile(t *testing.T) {
	t.Parallel()
	db, file := pgtest.New(t), filepath.Join(t.TempDir(), "merchants.yaml")
	create := func(want int, merchant string, args ...string) string {
		text, code := command(t, "", append([]string{"apikey", "create", "--database-url", db.URL, "--merchant", merchant},
			args...)...)
		require.Equal(t, want, code, text)
		return strings.TrimSpace(text)
	}
	create(0, devMerchant)
	misspelled := create(0, "shpo")
	require.Contains(t, create(exitFailed, "shop"), `would share the stock, order IDs and webhooks of "shpo"`)
	runForOutput(t, db.URL, "apikey revoke "+apikeys.DeriveID(misspelled))
	create(0, "shop")

	writeMerchants(t, file, "shop", "cafe")
	create(0, "cafe", "--merchants", file)
	create(0, "cafe") // A merchant that exists can rotate its keys.
}
