package proxy

import (
	"crypto/sha256"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/payonce/payonce/internal/guard"
)

// Providers remember these keys, so a retry after an upgrade must send the same ones. The values are those of 0.12.0.
func TestDownstreamKeysNeverChange(t *testing.T) {
	t.Parallel()
	for want, r := range map[string]struct{ scope, key, path, body string }{
		"94c36c49-0efe-839c-9f21-529e4e11a884": {"shop", "k1", "POST /charges", "a"},
		"20eb0972-32e2-83c7-aa26-0ba8a867a911": {"shop", "k2", "POST /charges", "a"},
		"13932d5b-5fea-8012-870a-44c13e9f7390": {"shop", "k1", "POST /charges?b=%2F", "b"},
		"c05df908-45b9-837e-9afe-b40312957f0f": {"用户 7", "茶", "PUT /", ""},
		"942568b4-8eeb-8fe4-bf75-b31f68198ddc": {
			"upstream:alice", "3f2c8a1e-77b0-4d5e-9c41-0a6b5d2e8f13", "POST /refunds", "{}",
		},
	} {
		hash := sha256.Sum256([]byte(r.body))
		assert.Equal(t, want, downstreamKey(guard.Request{Scope: r.scope, Key: r.key, Path: r.path, Hash: hash[:]}))
	}
}
