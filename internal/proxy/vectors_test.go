package proxy

import (
	"encoding/json"
	"os"
	"testing"

	"github.com/stretchr/testify/require"
)

// The middleware packages in clients/ are tested against the same file, so they and the proxy put a JSON body into
// the same canonical form.
func TestJSONFingerprintVectors(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile("../../clients/testdata/fingerprints.json")
	require.NoError(t, err)
	var vectors struct {
		Cases []struct {
			Name      string  `json:"name"`
			Body      []byte  `json:"body"`
			Canonical *string `json:"canonical"`
		} `json:"cases"`
	}
	require.NoError(t, json.Unmarshal(text, &vectors))
	require.NotEmpty(t, vectors.Cases)
	for _, vector := range vectors.Cases {
		canonical, err := (&Rule{Fingerprint: CanonicalJSON}).canonical(vector.Body)
		if vector.Canonical == nil {
			require.Error(t, err, vector.Name)
			continue
		}
		require.NoError(t, err, vector.Name)
		require.Equal(t, *vector.Canonical, string(canonical), vector.Name)
	}
}
