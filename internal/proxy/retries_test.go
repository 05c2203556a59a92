package proxy_test

import (
	"fmt"
	"net/http"
	"strconv"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/keyvectors"
)

func echoKey(w http.ResponseWriter, r *http.Request) {
	_, _ = fmt.Fprint(w, r.Header.Get("Idempotency-Key")) //nolint:gosec // the test reads its own header back
}

func TestRepeatedKeys(t *testing.T) {
	t.Parallel()
	s, _ := serveHandler(t, "", echoKey)
	for _, vector := range keyvectors.Read(t, "../..") {
		_, err := s.owner.Exec(t.Context(), "DELETE FROM guard.idempotency_keys")
		require.NoError(t, err)
		for _, key := range vector.Stored {
			s.postAsAnn("/pay", strconv.Quote(key), "")
		}
		got := s.postAsAnn("/pay", vector.Header, "")
		if vector.Key == "" {
			require.Equal(t, "idempotency_key_invalid", got.code(), vector.Name)
			continue
		}
		require.Equal(t, vector.IsRetry(), got.header.Get("Idempotency-Replayed") == "true", vector.Name)
		require.Contains(t, []string{vector.Key, strconv.Quote(vector.Key)}, got.body, "the service's key")
		again := s.postAsAnn("/pay", strconv.Quote(vector.Key), "")
		require.Equal(t, "true", again.header.Get("Idempotency-Replayed"), vector.Name)
	}
}

func TestAFailedRetryRecordsTheDoubtThatItCovers(t *testing.T) {
	t.Parallel()
	var status atomic.Int64
	const routes = `defaults: {upstream_idempotent: true, ends: {"500": store}}`
	s, _ := serveHandler(t, routes, func(w http.ResponseWriter, r *http.Request) {
		w.WriteHeader(int(status.Load()))
		echoKey(w, r)
	})
	for key, statuses := range map[string][]int{
		"declined": {503, 400}, "broken": {503, 500}, "paid": {503, 201}, "never in doubt": {429, 400},
	} {
		status.Store(int64(statuses[0]))
		s.postAsAnn("/pay", key, "")
		status.Store(int64(statuses[1]))
		for range 2 {
			got := s.postAsAnn("/pay", key+", "+key, "")
			require.Equal(t, statuses[1], got.status)
			require.Equal(t, key, got.body, "the service de-duplicates only the first attempt's key")
		}
	}
	var dropped []string
	const list = "SELECT array_agg(key || ' ' || reason ORDER BY key) FROM guard.dropped_doubts"
	require.NoError(t, s.owner.QueryRow(t.Context(), list).Scan(&dropped))
	require.Equal(t, []string{"broken covered", "declined covered"}, dropped)
}

func TestAmbiguityCountsOnlyInSelectedFields(t *testing.T) {
	t.Parallel()
	s, _ := serveHandler(t, `
defaults: {fingerprint: fields, fingerprint_fields: [/amount, /to/account, /items/0]}
routes: [{path: /released, fingerprint: raw, fingerprint_fields: []}]`, acceptPayment)
	post := func(path, key, members string, try int) answer {
		return s.postAsAnn(path, key, fmt.Sprintf(`{"amount":100,%s,"try":%d}`, members, try))
	}
	for members, isIgnored := range map[string]bool{
		`"user_id":1234567890123456789`:       true,
		`"rate":1e999`:                        true,
		`"a":1,"a":2`:                         true,
		`"name":"\ud83d"`:                     true,
		`"other":{"\ud83d":1}`:                true,
		`"to":{"account":"x","b":1,"b":2}`:    true,
		`"items":[1,1234567890123456789]`:     true,
		`"amount":100`:                        false,
		`"items":[[1234567890123456789]]`:     false,
		`"to":{"account":"\ud83d"}`:           false,
		`"to":{"account":{"b":1,"b":2}}`:      false,
		`"to":{},"to":{"account":"x"}`:        false,
		`"to":{"acc\ud83dount":"x"}`:          false,
		"\"name\":\"\xe9 is not UTF-8 here\"": false,
	} {
		key := fmt.Sprintf("%x", members)
		require.Equal(t, http.StatusCreated, post("/pay", key, members, 1).status)
		require.Equal(t, isIgnored, post("/pay", key, members, 2).status == http.StatusCreated, members)
	}

	// A stored key may have the raw fingerprint of such a body.
	const long = `"user_id":1234567890123456789`
	post("/released", "old", long, 1)
	_, err := s.owner.Exec(t.Context(), "UPDATE guard.idempotency_keys SET request_path = 'POST /pay'")
	require.NoError(t, err)
	require.Equal(t, "true", post("/pay", "old", long, 1).header.Get("Idempotency-Replayed"))
	require.Equal(t, "key_reused", s.postAsAnn("/pay", "old", `{"amount":999,`+long+`,"try":1}`).code())
}
