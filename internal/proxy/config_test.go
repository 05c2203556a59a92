package proxy_test

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/simplifiedchinese"
	"golang.org/x/text/encoding/traditionalchinese"
	"golang.org/x/text/encoding/unicode"

	"github.com/payonce/payonce/internal/proxy"
)

const scopeLine = "defaults: {scope: 'header:X-User-Id'}\n"

func TestServiceAndScopeAreRequired(t *testing.T) {
	t.Parallel()
	for _, text := range []string{
		"", "{}", "service: shop", scopeLine, "service: ''\n" + scopeLine,
		"service: shop\nroutes: [{path: /pay, scope: 'fixed:a'}]",
	} {
		_, err := proxy.ParseConfig([]byte(text))
		require.ErrorIs(t, err, proxy.ErrScopeUnset, text)
	}
}

func TestEmptyValuesAreRefused(t *testing.T) {
	t.Parallel()
	for text, told := range map[string]string{
		"service:\n" + scopeLine:                   "line 1: service",
		"service: a\ndefaults:\n  scope:\n":        "line 3: scope",
		"routes:\n  - path: /a\n    scope: null\n": "line 3: scope",
		"routes:":                              "line 1: routes",
		"defaults: {key_ttl: ~}":               "line 1: key_ttl",
		"defaults: {scope: ['fixed:a', null]}": "line 1: scope",
		"defaults: {ends: {'500': }}":          "line 1: 500",
	} {
		_, err := proxy.ParseConfig([]byte(text))
		require.ErrorContains(t, err, told+" has an empty value", text)
	}
}

// A routes file is read correctly in the encodings that editors on Windows use.
func TestRoutesInOtherEncodings(t *testing.T) {
	t.Parallel()
	const text = "# 支付\nservice: shop\n" + scopeLine
	want, err := proxy.ParseConfig([]byte(text))
	require.NoError(t, err)
	for name, saved := range map[string]encoding.Encoding{
		"UTF-8 with a mark": unicode.UTF8BOM, "UTF-16": unicode.UTF16(unicode.LittleEndian, unicode.UseBOM),
		"GBK": simplifiedchinese.GBK, "Big5": traditionalchinese.Big5,
	} {
		content, err := saved.NewEncoder().Bytes([]byte(text))
		require.NoError(t, err, name)
		got, err := proxy.ParseConfig(content)
		require.NoError(t, err, name)
		require.Equal(t, want, got, name)
		content, err = saved.NewEncoder().Bytes([]byte(text + "rout: []"))
		require.NoError(t, err, name)
		_, err = proxy.ParseConfig(content)
		require.ErrorContains(t, err, "line 4: field rout not found", name)
	}
	path, err := simplifiedchinese.GBK.NewEncoder().String("routes:\n  - {path: /支付}\n")
	require.NoError(t, err)
	_, err = proxy.ParseConfig([]byte(path))
	require.ErrorContains(t, err, "line 2: the text is not UTF-8")
}

// A route inherits the defaults. Its own settings affect neither the defaults nor other routes.
func TestRoutesInherit(t *testing.T) {
	t.Parallel()
	config, err := proxy.ParseConfig([]byte(`
service: shop
defaults:
  scope: fixed:shop
  key_ttl: 48h
  ends: {"500": in_doubt}
  store_headers: [x-cost]
routes:
  - {path: /a, lease: 2m, ends: {"404": release}, store_headers: [x-name]}
  - {path: /b, methods: [patch, Post]}
`))
	require.NoError(t, err)
	a, b := config.Routes[0], config.Routes[1]
	require.Equal(t, 2*time.Minute, a.Lease)
	require.Equal(t, 48*time.Hour, a.KeyTTL)
	require.Equal(t, map[string]proxy.Action{"500": proxy.InDoubt, "404": proxy.Release}, a.Ends)
	require.Equal(t, []string{"X-Name"}, a.StoreHeaders)
	require.Equal(t, time.Minute, b.Lease)
	require.Equal(t, map[string]proxy.Action{"500": proxy.InDoubt}, b.Ends)
	require.Equal(t, []string{"X-Cost"}, b.StoreHeaders)
	require.Equal(t, []string{"PATCH", "POST"}, b.Methods)
	require.Equal(t, proxy.Required, b.Guard)
	require.Equal(t, map[string]proxy.Action{"500": proxy.InDoubt}, config.Defaults.Ends)
}

// The error for each mistake says where in the file it is.
func TestConfigMistakes(t *testing.T) {
	t.Parallel()
	for text, told := range map[string]string{
		"":                                           "it is empty",
		"# nothing\n":                                "it is empty",
		"---\n":                                      "it is empty",
		"null":                                       "it is empty",
		"defaults: {scope: []}":                      "line 1: scope needs at least one source that is not optional-header",
		"defaults: {scope: optional-header:a}":       "line 1: scope needs at least one source that is not optional-header",
		"defaults: {scope: [a]}":                     "line 1: scope must be header:NAME",
		"routs: []":                                  "line 1: field routs not found",
		"routes:\n  - {path: /a, leese: 1s}":         "line 2: field leese not found",
		"a: [":                                       "line 2: did not find",
		"{}\n---\n{}":                                "more than one YAML document",
		"service: a/b":                               "service must have 1 to 64",
		"defaults: {guard: maybe}":                   `line 1: guard must be one of [required optional off], not "maybe"`,
		"defaults: {fingerprint: md5}":               "line 1: fingerprint must be one of",
		"defaults: {scope: header}":                  "line 1: scope must be header:NAME",
		"defaults: {scope: 'header:a b'}":            "line 1: scope must be header:NAME",
		"defaults: {scope: 'fixed:'}":                "line 1: scope must be header:NAME",
		"defaults: {lease: 1ms}":                     "line 1: defaults: lease must be from 1s",
		"defaults: {lease: 25h}":                     "line 1: defaults: lease must be from 1s",
		"defaults: {key_ttl: 1s}":                    "key_ttl must be at least the lease",
		"defaults: {timeout: 0s}":                    "timeout must be above 0",
		"defaults: {timeout: soon}":                  "line 1: timeout must be a duration",
		"defaults: {wait: 10}":                       "wait must be a duration with a unit, such as 10s",
		"defaults: {request_limit: big}":             "request_limit must be a size such as",
		"defaults: {anonymous: maybe}":               "anonymous must be true or false",
		"routes: [{path: /a, methods: POST}]":        "methods must be a list, such as [POST]",
		"defaults: &a {<<: *a}":                      "cyclic",
		"defaults: {answer_limit: -1}":               "answer_limit must be 0 to",
		"defaults: {request_limit: 999999999999}":    "request_limit must be 0 to",
		"defaults: {fingerprint: fields}":            "needs a list of fingerprint_fields",
		"defaults: {fingerprint_fields: [/a]}":       "needs a list of fingerprint_fields",
		"routes:\n  - {path: a}":                     "line 2: route a: path must begin with /",
		"routes:\n  - {guard: off}":                  "path must begin with /",
		"routes:\n  - {path: '/{a'}":                 "path: ",
		"routes:\n  - {path: '/{a:(b|c)}'}":          "line 2: route /{a:(b|c)}: path: ",
		"routes:\n  - {path: /a, methods: ['a b']}":  `methods: "a b" is not an HTTP method`,
		"defaults: {store_headers: [set-cookie]}":    `store_headers: "set-cookie" cannot be replayed`,
		"defaults: {store_headers: ['a b']}":         `store_headers: "a b" cannot be replayed`,
		"defaults: {ends: {'600': store}}":           `ends: "600" is not a status`,
		"defaults: {ends: {'1xx': store}}":           `ends: "1xx" is not a status`,
		"defaults: {ends: {cut: store}}":             "no response to store for cut",
		"defaults: {ends: {timeout: store}}":         "no response to store for timeout",
		"defaults: {ends: {'not sent': in_doubt}}":   `ends: "not sent" is not a status`,
		"defaults: {ends: {'500': keep}}":            "line 1: an end must be one of [store release in_doubt]",
		"routes:\n  - path: /a\n    ends: {cut: no}": "line 3: an end must be one of",
		"defaults: {fingerprint: fields, fingerprint_fields: [amount]}": `fingerprint_fields: "amount" is not a JSON pointer`,
	} {
		// Add the required settings without moving a line.
		switch {
		case strings.HasPrefix(text, "defaults: {scope"):
		case strings.HasPrefix(text, "defaults: {"):
			text = strings.Replace(text, "{", "{scope: 'fixed:a', ", 1) + "\nservice: shop"
		case strings.HasPrefix(text, "routes:"):
			text += "\nservice: shop\n" + scopeLine
		case strings.HasPrefix(text, "service:"):
			text += "\n" + scopeLine
		}
		_, err := proxy.ParseConfig([]byte(text))
		assert.ErrorContains(t, err, told, text)
		require.ErrorContains(t, err, "read the routes file", text)
	}
}

func TestConfigUnits(t *testing.T) {
	t.Parallel()
	config, err := proxy.ParseConfig([]byte(scopeLine + `service: shop
routes:
  - &first {path: /a, key_ttl: 7d, wait: 0, request_limit: &size "2MB", answer_limit: 1_000}
  - {<<: *first, path: /b, answer_limit: *size}
`))
	require.NoError(t, err)
	require.EqualValues(t, 1000, config.Routes[0].AnswerLimit)
	require.EqualValues(t, 2<<20, config.Routes[1].AnswerLimit)
	require.Equal(t, 168*time.Hour, config.Routes[1].KeyTTL)
}
