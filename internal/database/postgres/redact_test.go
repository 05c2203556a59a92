package postgres

import (
	"context"
	"errors"
	"math/rand/v2"
	"net"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAnErrorHoldsNoPartOfAnUnencodedPassword(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(10, 1))
	pick := func(from ...string) string { return from[random.IntN(len(from))] }
	for range 3000 {
		password := pick("hush", "1")
		for range 1 + random.IntN(3) {
			password += pick("@", "/", "?", "#", "%", "&", "=", " ", "'", ":", ",", "[", `\`, "") + "hush"
		}
		given := strings.Replace(pick(
			"postgres://ann:*@db/shop", "postgres://ann:*@a,b:7/shop?sslmode=require", "postgres://ann:*",
			"postgres://db/shop?password=*", "postgres://db:x/shop?password=*", "host=db password=* dbname=shop",
			"host=db;password=*", "host=db connect_timeout=3;password=*", "host=db sslmode=require;password=*",
			"host=db password = * port=x",
		), "*", password, 1)
		if strings.HasSuffix(given, ":"+password) && strings.Contains(password, "@") {
			continue // this is a valid URL, whose host is the end of the password
		}
		config, err := ParseConfig(given)
		if err == nil {
			// Nothing is dialled. The errors name the host, as those of the real functions do.
			config.ConnConfig.LookupFunc = func(_ context.Context, host string) ([]string, error) {
				return nil, errors.New("lookup " + host)
			}
			config.ConnConfig.DialFunc = func(_ context.Context, _, address string) (net.Conn, error) {
				return nil, errors.New("dial " + address)
			}
			_, err = connect(t.Context(), config.ConnConfig)
			err = redactConnectError(config.ConnConfig, err)
		}
		if strings.HasSuffix(given, ":"+password) && strings.HasPrefix(password, "1") {
			continue // so is this, with the host ann and the port 1
		}
		require.NotContains(t, err.Error(), "hush", given)
	}
}

func TestAnErrorNamesTheFaultOfAURL(t *testing.T) {
	t.Parallel()
	for parameter, says := range map[string]string{
		"sslmode=hush": "sslmode is invalid", "pool_max_conns=hush": "cannot parse pool_max_conns",
		"target_session_attrs=hush": "unknown target_session_attrs", "connect_timeout=hush": "invalid connect_timeout",
		"default_query_exec_mode=hush": "default_query_exec_mode", "hush": "%40",
		"sslmode=verify-ca&sslrootcert=/hush": "unable to read CA file: no such file",
	} {
		_, err := ParseConfig("postgres://ann:hush@db/shop?" + parameter)
		require.ErrorContains(t, err, says)
		require.NotContains(t, err.Error(), "hush")
	}
}
