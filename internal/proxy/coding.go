package proxy

import (
	"bufio"
	"bytes"
	"compress/flate"
	"compress/gzip"
	"compress/zlib"
	"fmt"
	"io"
	"mime"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/andybalholm/brotli"
	"github.com/klauspost/compress/zstd"

	"github.com/payonce/payonce/internal/guard"
)

// maxCodings limits how many codings a Content-Encoding header may list. Each coding needs a decoder with its own
// buffers, so a long list could exhaust memory.
const maxCodings = 3

// unpack decodes content codings, which are listed in the order in which they were applied (RFC 9110, section
// 8.4).
func unpack(codings string, body []byte) (io.Reader, error) {
	return unpackWithin(codings, body, 2*maxLimit)
}

// unpackWithin is like unpack, but fails once any decoder has read more than limit bytes. Otherwise an outer coding
// could feed the next decoder terabytes that decode to nothing.
func unpackWithin(codings string, body []byte, limit int64) (io.Reader, error) {
	var content io.Reader = bytes.NewReader(body)
	names := strings.SplitN(codings, ",", maxCodings+1)
	if len(names) > maxCodings {
		return nil, fmt.Errorf("more than %d content codings", maxCodings)
	}
	for _, name := range slices.Backward(names) {
		packed := bufio.NewReader(http.MaxBytesReader(nil, io.NopCloser(content), limit))
		var err error
		switch codingName(name) {
		case "gzip":
			content, err = gzip.NewReader(packed)
		case "deflate":
			content, err = inflate(packed)
		case "br":
			content = brotli.NewReader(packed)
		case "zstd":
			// 8 MB is the largest window that zstd may use as a content coding (RFC 9659).
			content, err = zstd.NewReader(packed, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(8<<20))
		case "identity", "":
		default:
			return nil, fmt.Errorf("no such content coding: %q", name)
		}
		if err != nil {
			return nil, fmt.Errorf("read %s: %w", name, err)
		}
	}
	return content, nil
}

// inflate decodes the deflate coding. It accepts both the standard zlib format and the raw form that some services
// send.
func inflate(packed *bufio.Reader) (io.Reader, error) {
	const method, window = 0x0f, 8 // in a zlib header, the low four bits of the first byte are 8
	if head, err := packed.Peek(2); err == nil && head[0]&method == window && (int(head[0])<<8|int(head[1]))%31 == 0 {
		return zlib.NewReader(packed)
	}
	return flate.NewReader(packed), nil
}

// codingName normalizes the name of a content coding.
func codingName(name string) string {
	name = strings.ToLower(strings.TrimSpace(name))
	return strings.TrimPrefix(name, "x-") // x-gzip is gzip
}

// accepts reports whether a client accepts all of these codings. A client that sends no Accept-Encoding is assumed to
// accept none, because such clients rarely decompress.
func accepts(header http.Header, codings string) bool {
	weights := map[string]float64{"identity": 1, "": 1}
	for element := range strings.SplitSeq(strings.Join(header.Values("Accept-Encoding"), ","), ",") {
		name, parameters, err := mime.ParseMediaType(element)
		if err != nil {
			continue
		}
		weight := 1.0
		if q, given := parameters["q"]; given {
			weight, _ = strconv.ParseFloat(q, 64)
		}
		weights[codingName(name)] = weight
	}
	for coding := range strings.SplitSeq(codings, ",") {
		weight, named := weights[codingName(coding)]
		if !named {
			weight = weights["*"]
		}
		if weight <= 0 {
			return false
		}
	}
	return true
}

// encodedHeaders are the headers that describe only the compressed body.
var encodedHeaders = []string{"Content-Encoding", "Content-Md5", "Digest", "Content-Digest", "Repr-Digest"}

// unpacked decodes a stored body for a client that does not accept its coding. It returns nil if the client
// accepts the coding or the body cannot be decoded.
func unpacked(header http.Header, response guard.Response) io.Reader {
	codings := response.Headers["Content-Encoding"]
	if codings == "" || accepts(header, codings) {
		return nil
	}
	content, err := unpack(codings, response.Body)
	if err != nil {
		return nil
	}
	buffered := bufio.NewReader(content)
	if _, err := buffered.Peek(1); err != nil {
		return nil
	}
	for _, name := range encodedHeaders {
		delete(response.Headers, name)
	}
	if tag := response.Headers["Etag"]; strings.HasPrefix(tag, `"`) {
		response.Headers["Etag"] = "W/" + tag // the bytes differ now, so the tag is weak
	}
	return buffered
}

// decodeRequestBody decompresses a request body for its fingerprint, because a retry may compress it to different bytes.
// It returns the body unchanged if decoding fails or exceeds the limit.
func decodeRequestBody(header http.Header, body []byte, limit int64) []byte {
	codings := strings.Join(header.Values("Content-Encoding"), ",")
	if codings == "" {
		return body
	}
	content, err := unpackWithin(codings, body, 2*limit+smallBody)
	if err != nil {
		return body
	}
	plain, err := io.ReadAll(io.LimitReader(content, limit+1))
	if err != nil || int64(len(plain)) > limit {
		return body
	}
	return plain
}
