package alipay

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"unicode/utf8"

	"golang.org/x/text/encoding/simplifiedchinese"
)

// toUTF8 decodes a response that arrived in GBK although UTF-8 was requested, as some errors do.
func toUTF8(text []byte) []byte {
	if utf8.Valid(text) {
		return text
	}
	decoded, err := simplifiedchinese.GB18030.NewDecoder().Bytes(text)
	if err != nil {
		return text
	}
	return decoded
}

// transcoded converts a signed response to UTF-8 while it is parsed. The conversion must come after the
// SDK's verification, because the signature covers the original bytes.
type transcoded[A any] struct{ node *A }

// UnmarshalJSON implements json.Unmarshaler.
func (t *transcoded[A]) UnmarshalJSON(text []byte) error {
	return json.Unmarshal(toUTF8(text), &t.node)
}

// charsetFixer is a transport that adds the charset to the URL, as Alipay's own SDKs do.
//
// It also converts unsigned responses to UTF-8 before the SDK parses them. That must happen here because the SDK
// passes only signed responses to our other converter, the `transcoded` type.
type charsetFixer struct{ next http.RoundTripper }

// RoundTrip implements http.RoundTripper.
func (f charsetFixer) RoundTrip(request *http.Request) (*http.Response, error) {
	request = request.Clone(request.Context())
	query := request.URL.Query()
	query.Set("charset", "utf-8")
	request.URL.RawQuery = query.Encode()
	response, err := f.next.RoundTrip(request)
	if err != nil {
		return nil, err
	}
	body, err := io.ReadAll(response.Body)
	_ = response.Body.Close()
	if err != nil {
		return nil, fmt.Errorf("read the response: %w", err)
	}
	if !bytes.Contains(body, []byte(`"sign"`)) {
		body = toUTF8(body)
	}
	response.Body, response.ContentLength = io.NopCloser(bytes.NewReader(body)), int64(len(body))
	return response, nil
}
