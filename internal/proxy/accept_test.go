package proxy

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/andybalholm/brotli"
	"github.com/klauspost/compress/zstd"
	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

// For any Accept-Encoding header, a content coding counts as accepted only if the header allows it.
func TestAcceptedCodings(t *testing.T) {
	t.Parallel()
	space := rapid.SampledFrom([]string{"", " ", "\t "})
	names := rapid.SampledFrom([]string{"gzip", "br", "zstd", "deflate", "identity", "*", "other"})
	weights := rapid.SampledFrom([]string{"", "0", "0.0", "0.000", "0.001", "0.5", "1", "1.000"})
	rapid.Check(t, func(t *rapid.T) {
		said := map[string]bool{"identity": true}
		var lines []string
		for _, name := range rapid.SliceOfNDistinct(names, 0, 7, rapid.ID[string]).Draw(t, "names") {
			weight := weights.Draw(t, "weight")
			said[name] = strings.Trim(weight, "0.") != "" || weight == ""
			element := space.Draw(t, "space") + rapid.SampledFrom([]string{name, strings.ToUpper(name)}).Draw(t, "case") + space.Draw(t, "space")
			if weight != "" {
				element += ";" + space.Draw(t, "space") + rapid.SampledFrom([]string{"q", "Q"}).Draw(t, "q") + "=" + weight
			}
			if len(lines) > 0 && rapid.Bool().Draw(t, "one line") {
				lines[len(lines)-1] += "," + element
			} else {
				lines = append(lines, element)
			}
		}
		header := http.Header{"Accept-Encoding": lines}
		for _, coding := range []string{"gzip", "br", "zstd", "deflate", "identity", "unheard"} {
			want, named := said[coding]
			if !named {
				want = said["*"]
			}
			require.Equal(t, want, accepts(header, coding), "%s of %q", coding, lines)
		}
	})
	rapid.Check(t, func(t *rapid.T) {
		anything := rapid.String().Draw(t, "anything")
		if accepts(http.Header{"Accept-Encoding": {anything}}, "gzip") {
			require.True(t, strings.Contains(strings.ToLower(anything), "gzip") || strings.Contains(anything, "*"))
		}
	})
}

// Decoding restores the original body for any combination of codings. A body with the wrong Content-Encoding causes no
// panic, and does not grow beyond the limit.
func TestUnpackAnything(t *testing.T) {
	t.Parallel()
	pack := map[string]func(io.Writer) io.WriteCloser{
		"gzip": func(w io.Writer) io.WriteCloser { return gzip.NewWriter(w) },
		"br":   func(w io.Writer) io.WriteCloser { return brotli.NewWriterLevel(w, 1) },
		"zstd": func(w io.Writer) io.WriteCloser {
			writer, _ := zstd.NewWriter(w, zstd.WithEncoderConcurrency(1), zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithWindowSize(1<<10))
			return writer
		},
	}
	rapid.Check(t, func(t *rapid.T) {
		content := rapid.SliceOfN(rapid.Byte(), 0, 1000).Draw(t, "content")
		codings := rapid.SliceOfN(rapid.SampledFrom([]string{"gzip", "br", "zstd", "identity"}), 0, 3).Draw(t, "codings")
		packed := content
		for _, coding := range codings {
			if coding == "identity" {
				continue
			}
			var buffer bytes.Buffer
			writer := pack[coding](&buffer)
			_, err := writer.Write(packed)
			require.NoError(t, err)
			require.NoError(t, writer.Close())
			packed = buffer.Bytes()
		}
		header := http.Header{"Content-Encoding": {strings.Join(codings, " , ")}}
		require.Equal(t, fmt.Sprintf("%x", content), fmt.Sprintf("%x", decodeRequestBody(header, packed, 1000)))
		// Send the same bytes with a wrong Content-Encoding.
		header.Set("Content-Encoding", rapid.SampledFrom([]string{"gzip", "br", "zstd", "deflate", "x, gzip", ",,"}).Draw(t, "wrong"))
		require.LessOrEqual(t, len(decodeRequestBody(header, packed, 1000)), max(1000, len(packed)))
	})
}
