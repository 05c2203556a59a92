package proxy

import (
	"bytes"
	"compress/gzip"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestCodingsAreLimited(t *testing.T) {
	t.Parallel()
	_, err := unpack(strings.Repeat("br,", 4000), []byte{0})
	require.ErrorContains(t, err, "content codings")

	body, header := []byte("plain"), http.Header{}
	for layers := 1; layers <= maxCodings+1; layers++ {
		var compressed bytes.Buffer
		writer := gzip.NewWriter(&compressed)
		_, _ = writer.Write(body)
		require.NoError(t, writer.Close())
		body = compressed.Bytes()
		header.Add("Content-Encoding", "gzip")
		want := []byte("plain")
		if layers > maxCodings {
			want = body
		}
		require.Equal(t, want, decodeRequestBody(header, body, 1<<10), "%d layers", layers)
	}
}
