package paymentapi_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/pb33f/libopenapi"
	validator "github.com/pb33f/libopenapi-validator"
	"github.com/pb33f/libopenapi-validator/config"
	validation "github.com/pb33f/libopenapi-validator/errors"
	"github.com/pb33f/libopenapi-validator/helpers"
	v3 "github.com/pb33f/libopenapi/datamodel/high/v3"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/httpserver"
)

// described holds openapi.yaml and the validator that checks requests and responses
// against it.
type described struct {
	// turn serializes the use of the validator, whose cache of compiled schemas is not safe for concurrent use.
	turn      *sync.Mutex
	validator validator.Validator
	model     *v3.Document
}

// description loads openapi.yaml once. Validation is strict, so a header that the document does not name is an error.
// Unknown JSON fields are left to the document's schemas, which forbid them.
var description = sync.OnceValues(func() (described, error) {
	text, err := os.ReadFile("../../api/openapi.yaml")
	if err != nil {
		return described{}, err
	}
	document, err := libopenapi.NewDocument(text)
	if err != nil {
		return described{}, err
	}
	model, err := document.BuildV3Model()
	if err != nil {
		return described{}, err
	}
	made, errs := validator.NewValidator(document, config.WithStrictMode(), config.WithFormatAssertions(),
		config.WithStrictIgnorePaths("$.body", "$.body.**"), config.WithStrictIgnoredHeadersExtra("Content-Encoding", "Sec-Fetch-Mode"))
	return described{turn: new(sync.Mutex), validator: made, model: &model.Model}, errors.Join(errs...)
})

// conforming fails the test if the API sends a response that openapi.yaml does not
// describe, or accepts a request that openapi.yaml does not allow.
//
// Validation is deferred until the test ends. The validator is slow and shared by all tests, so calling it in the
// handler would delay responses.
func conforming(t testing.TB, next http.Handler) http.Handler {
	t.Helper()
	document, err := description()
	require.NoError(t, err)
	var checks sync.Map // keyed by request and response, so that identical pairs are validated once
	t.Cleanup(func() {
		for _, check := range checks.Range {
			check.(func())()
		}
	})
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var body bytes.Buffer
		asked := r.Clone(r.Context())
		r.Body = teed{io.TeeReader(r.Body, &body), r.Body}
		answer := &recorded{ResponseWriter: w}
		next.ServeHTTP(answer, r)
		asked.Body = io.NopCloser(&body)
		answer.ResponseWriter = httptest.NewRecorder() // w is invalid after this call returns
		header := w.Header().Clone()
		maps.Copy(answer.Header(), header)
		header.Del("X-Request-Id")
		checks.Store(fmt.Sprint(asked.Method, asked.URL, asked.Header, &body, answer.status, header, &answer.body), func() {
			if wrong := document.check(asked, answer); wrong != nil {
				t.Errorf("%s %s, answered %d: not as openapi.yaml has it: %v\nheader: %v\nbody: %s",
					asked.Method, asked.URL.Path, answer.status, wrong, answer.Header(), answer.body.String())
			}
		})
	})
}

// A webhook is acknowledged even while another test occupies the validator.
func TestResponsesDoNotWaitForValidation(t *testing.T) {
	h := setup(t)
	require.Equal(t, http.StatusCreated, h.charge("k1", chargeBody("order-1", 1000)).status)
	document, err := description()
	require.NoError(t, err)
	document.turn.Lock()
	defer document.turn.Unlock()
	for _, response := range h.notify("order-1", "paid", 2, true) {
		require.True(t, response.accepted(), "%+v", response)
	}
}

func (d described) check(r *http.Request, answer *recorded) error {
	response := &http.Response{
		StatusCode: answer.status, Header: answer.Header().Clone(), Body: io.NopCloser(bytes.NewReader(answer.body.Bytes())), Request: r,
	}
	if answer.status == http.StatusNotFound || answer.status == http.StatusMethodNotAllowed {
		if _, known := d.operation(r); !known || strings.Contains(r.URL.Path, "/../") { // the validator refuses such a path
			// openapi.yaml describes the response to an unknown path or method only in prose, so the
			// validator cannot check it.
			return d.unlisted(answer)
		}
	}
	d.turn.Lock()
	defer d.turn.Unlock()
	_, wrong := d.validator.GetResponseBodyValidator().ValidateResponseBody(r, response)
	if answer.status == http.StatusCreated {
		_, more := d.validator.ValidateHttpRequestSync(r)
		wrong = append(wrong, more...)
	}
	if len(wrong) == 0 && r.Method != http.MethodHead && answer.Header().Get("Content-Type") == httpserver.ProblemType {
		return d.checkProblem(r, answer)
	}
	return joined(wrong)
}

// checkProblem requires a problem to be among the examples of its response, because all problems share one schema.
func (d described) checkProblem(r *http.Request, answer *recorded) error {
	var got, want struct {
		Type, Title, Code, Retry string
		Status                   int
	}
	if err := json.Unmarshal(answer.body.Bytes(), &got); err != nil {
		return err
	}
	operation, known := d.operation(r)
	if !known {
		return fmt.Errorf("problem %+v belongs to no operation", got)
	}
	response := operation.Responses.FindResponseByCode(answer.status)
	example := response.Content.GetOrZero(httpserver.ProblemType).Examples.GetOrZero(got.Code)
	if example == nil || example.Value.Decode(&want) != nil || got != want {
		return fmt.Errorf("problem %+v is not among the examples", got)
	}
	return nil
}

// operation returns the operation in openapi.yaml that matches the request's path and method.
func (d described) operation(r *http.Request) (*v3.Operation, bool) {
	fits := func(want, got string) bool { return want == got || strings.HasPrefix(want, "{") && got != "" }
	for path, item := range d.model.Paths.PathItems.FromOldest() {
		if slices.EqualFunc(strings.Split(path, "/"), strings.Split(r.URL.EscapedPath(), "/"), fits) {
			operation := helpers.ExtractOperation(r, item)
			return operation, operation != nil
		}
	}
	return nil, false
}

// unlisted checks the 404 or 405 response to a path or method that openapi.yaml does not list.
func (d described) unlisted(answer *recorded) error {
	var problem struct{ Code string }
	if err := json.Unmarshal(answer.body.Bytes(), &problem); err != nil {
		return err
	}
	want := map[int]string{http.StatusNotFound: "not_found", http.StatusMethodNotAllowed: "method_not_allowed"}
	if problem.Code != want[answer.status] || answer.Header().Get("Content-Type") != "application/problem+json" {
		return fmt.Errorf("%d with problem %q", answer.status, problem.Code)
	}
	if answer.status == http.StatusMethodNotAllowed && answer.Header().Get("Allow") == "" {
		return errors.New("405 without Allow")
	}
	return nil
}

func joined(wrong []*validation.ValidationError) error {
	var all []error
	for _, one := range wrong {
		all = append(all, one)
		for _, detail := range one.SchemaValidationErrors {
			all = append(all, fmt.Errorf("%s at %s", detail.Reason, detail.KeywordLocation))
		}
	}
	return errors.Join(all...)
}

type teed struct {
	io.Reader
	io.Closer
}

// recorded keeps a copy of a response.
type recorded struct {
	http.ResponseWriter
	status int
	body   bytes.Buffer
}

func (r *recorded) WriteHeader(status int) {
	if r.status == 0 {
		r.status = status
	}
	r.ResponseWriter.WriteHeader(status)
}

func (r *recorded) Write(p []byte) (int, error) {
	if r.status == 0 {
		r.status = http.StatusOK
	}
	r.body.Write(p)
	return r.ResponseWriter.Write(p)
}

func (r *recorded) Unwrap() http.ResponseWriter { return r.ResponseWriter }

func TestOpenAPIIsServed(t *testing.T) {
	t.Parallel()
	h := setup(t)
	got := h.get("/openapi.yaml")
	require.Equal(t, http.StatusOK, got.status)
	require.Equal(t, "application/yaml", got.header.Get("Content-Type"))
	text, err := os.ReadFile("../../api/openapi.yaml")
	require.NoError(t, err)
	require.Equal(t, string(text), got.body)
	for _, path := range []string{"/openapi.yaml", "/healthz", "/readyz", "/v1/orders/none", "/v1/charges/none"} {
		got, err := h.send(t.Context(), http.MethodHead, path, "", nil)
		require.NoError(t, err)
		require.Empty(t, got.body)
	}
}

func TestOpenAPIDocumentIsValid(t *testing.T) {
	t.Parallel()
	document, err := description()
	require.NoError(t, err)
	valid, wrong := document.validator.ValidateDocument()
	require.True(t, valid, "%v", joined(wrong))
}

// The other tests rely on the OpenAPI check in conforming. This test shows that the check really rejects responses
// that openapi.yaml does not describe.
func TestResponsesMissingFromOpenAPIAreFound(t *testing.T) {
	t.Parallel()
	document, err := description()
	require.NoError(t, err)
	const order = `{"order_id":"o","status":"paid","amount":1,"currency":"CNY","refunded":0,` +
		`"created_at":"2026-01-01T00:00:00Z","updated_at":"2026-01-01T00:00:00Z"`
	const problem = `"title":"There is no such thing here","status":404,"code":"not_found","retry":"never"}`
	const base = `{"type":"https://github.com/payonce/payonce/blob/main/docs/problems.md#`
	tests := map[string]struct {
		status      int
		contentType string
		header      http.Header
		body        string
		wrong       string
	}{
		"right":                {status: 200, body: order + "}"},
		"right problem":        {status: 404, contentType: "application/problem+json", body: base + `not_found",` + problem},
		"wrong type of amount": {status: 200, body: strings.Replace(order, `"amount":1`, `"amount":"1"`, 1) + "}", wrong: "amount"},
		"unknown status":       {status: 200, body: strings.Replace(order, "paid", "lost", 1) + "}", wrong: "enum"},
		"unknown member":       {status: 200, body: order + `,"colour":"red"}`, wrong: "colour"},
		"missing member":       {status: 200, body: `{"order_id":"o"}`, wrong: "required"},
		"no time":              {status: 200, body: strings.Replace(order, "00:00:00Z", "noon", 1) + "}", wrong: "date-time"},
		"not JSON":             {status: 200, body: "paid", wrong: "decode"},
		"unlisted status code": {status: 418, body: order + "}", wrong: "418"},
		"other content type":   {status: 200, contentType: "text/html", body: order + "}", wrong: "text/html"},
		"type of another page": {status: 404, contentType: "application/problem+json", body: base + `gone",` + problem, wrong: "examples"},
		"missing header":       {status: 200, header: http.Header{"X-Request-Id": nil}, body: order + "}", wrong: "X-Request-Id"},
		"unlisted header":      {status: 200, header: http.Header{"X-Colour": {"red"}}, body: order + "}", wrong: "X-Colour"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			answer := &recorded{ResponseWriter: httptest.NewRecorder(), status: test.status}
			answer.body.WriteString(test.body)
			answer.Header().Set("Content-Type", "application/json")
			answer.Header().Set("Cache-Control", "no-store")
			answer.Header().Set("X-Request-Id", "1")
			if test.contentType != "" {
				answer.Header().Set("Content-Type", test.contentType)
			}
			for name, values := range test.header {
				answer.Header()[name] = values
				if values == nil {
					answer.Header().Del(name)
				}
			}
			wrong := document.check(httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/v1/orders/o", nil), answer)
			if test.wrong == "" {
				require.NoError(t, wrong)
				return
			}
			require.ErrorContains(t, wrong, test.wrong)
		})
	}
}
