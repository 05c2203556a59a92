package paymentapi_test

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strings"
	"sync"

	"github.com/getkin/kin-openapi/openapi3"
	"github.com/getkin/kin-openapi/openapi3filter"
	"github.com/getkin/kin-openapi/routers"
	"github.com/go-openapi/jsonpointer"
	"github.com/santhosh-tekuri/jsonschema/v6"
	"go.yaml.in/yaml/v4"

	"github.com/payonce/payonce/internal/httpserver"
)

// described holds openapi.yaml, and checks requests and responses against it.
type described struct {
	// turn serializes the use of schemas, whose cache is not safe for concurrent use.
	turn  *sync.Mutex
	model *openapi3.T
	// schemas validates the bodies. openapi3filter would compile a schema again for each body.
	schemas *jsonschema.Compiler
}

// description loads openapi.yaml once. Validation is strict, so a header that the document does not name is an error.
// Unknown JSON fields are left to the document's schemas, which forbid them.
var description = sync.OnceValues(func() (described, error) {
	text, err := os.ReadFile("../../../internal/api/openapi.yaml")
	if err != nil {
		return described{}, err
	}
	var raw any
	if err := yaml.Unmarshal(text, &raw); err != nil {
		return described{}, err
	}
	d := described{turn: new(sync.Mutex), schemas: jsonschema.NewCompiler()}
	d.schemas.AssertFormat()
	d.model, err = openapi3.NewLoader().LoadFromData(text)
	return d, errors.Join(err, d.schemas.AddResource("openapi.yaml", raw))
})

// generalHeaders may appear in any request or response, although openapi.yaml does not name them there.
var generalHeaders = []string{
	"Accept", "Accept-Encoding", "Accept-Language", "Authorization", "Cache-Control", "Connection", "Content-Encoding",
	"Content-Length", "Content-Type", "Sec-Fetch-Mode", "User-Agent", "Vary", "X-Forwarded-For", "X-Request-Id",
}

var validationOptions = &openapi3filter.Options{
	ExcludeRequestBody:  true,
	ExcludeResponseBody: true,
	SkipSettingDefaults: true,
	AuthenticationFunc: func(_ context.Context, input *openapi3filter.AuthenticationInput) error {
		scheme, _, _ := strings.Cut(input.RequestValidationInput.Request.Header.Get("Authorization"), " ")
		if !strings.EqualFold(scheme, input.SecurityScheme.Scheme) {
			return errors.New("no bearer token")
		}
		return nil
	},
}

func (d described) check(r *http.Request, answer *recorded) error {
	if err := checkRetryAfter(r, answer); err != nil {
		return err
	}
	request := d.findRoute(r)
	if request == nil {
		// openapi.yaml describes the response to an unknown path or method only in prose, so the
		// validator cannot check it.
		return d.unlisted(answer)
	}
	listed := request.Route.Operation.Responses.Status(answer.status)
	if listed == nil {
		return fmt.Errorf("status %d is not listed", answer.status)
	}
	d.turn.Lock()
	defer d.turn.Unlock()
	isHead := r.Method == http.MethodHead
	if isHead { // The validator would skip the response's headers too.
		request.Request = &http.Request{Method: http.MethodGet}
	}
	wrong := errors.Join(
		checkHeaderNames(answer.Header(), slices.Collect(maps.Keys(listed.Value.Headers))),
		openapi3filter.ValidateResponse(r.Context(), &openapi3filter.ResponseValidationInput{
			RequestValidationInput: request, Status: answer.status, Header: answer.Header(),
			Options: validationOptions,
		}))
	if wrong != nil || isHead {
		return wrong
	}
	if len(listed.Value.Content) > 0 {
		pointer := cmp.Or(listed.Ref, fmt.Sprint(locateOperation(request.Route), "/responses/", answer.status))
		wrong = d.checkBody(pointer, answer.Header(), bytes.NewReader(answer.body.Bytes()))
	}
	switch {
	case wrong != nil:
		return wrong
	case answer.status == http.StatusCreated:
		return d.checkRequest(r.Context(), request)
	case answer.Header().Get("Content-Type") == httpserver.ProblemType:
		return checkProblem(listed.Value, answer)
	}
	return nil
}

// checkRetryAfter requires an error to have Retry-After exactly when its retry is same_key.
func checkRetryAfter(r *http.Request, answer *recorded) error {
	if answer.status < http.StatusBadRequest || r.Method == http.MethodHead {
		return nil
	}
	var problem struct{ Retry httpserver.Retry }
	if err := json.Unmarshal(answer.body.Bytes(), &problem); err != nil {
		return err
	}
	if wait := answer.Header().Get("Retry-After"); (wait != "") != (problem.Retry == httpserver.RetrySameKey) {
		return fmt.Errorf("retry is %s, and Retry-After is %q", problem.Retry, wait)
	}
	return nil
}

// locateOperation returns the JSON pointer to an operation in openapi.yaml.
func locateOperation(route *routers.Route) string {
	return "#/paths/" + jsonpointer.Escape(route.Path) + "/" + strings.ToLower(route.Method)
}

// checkBody validates a body and its content type against the request body or response at a JSON pointer.
func (d described) checkBody(pointer string, header http.Header, body io.Reader) error {
	kind, _, _ := strings.Cut(header.Get("Content-Type"), ";")
	schema, err := d.schemas.Compile("openapi.yaml" + pointer + "/content/" + jsonpointer.Escape(kind) + "/schema")
	if err != nil {
		return fmt.Errorf("content type %q: %w", kind, err)
	}
	if !strings.HasSuffix(kind, "json") {
		return nil
	}
	value, err := jsonschema.UnmarshalJSON(body)
	if err != nil {
		return fmt.Errorf("decode the body: %w", err)
	}
	return schema.Validate(value)
}

func (d described) checkRequest(ctx context.Context, input *openapi3filter.RequestValidationInput) error {
	names := map[string][]string{}
	for _, parameter := range slices.Concat(input.Route.PathItem.Parameters, input.Route.Operation.Parameters) {
		names[parameter.Value.In] = append(names[parameter.Value.In], parameter.Value.Name)
	}
	for name := range input.Request.URL.Query() {
		if !slices.Contains(names["query"], name) {
			return fmt.Errorf("query parameter %s is not listed", name)
		}
	}
	return errors.Join(
		d.checkBody(locateOperation(input.Route)+"/requestBody", input.Request.Header, input.Request.Body),
		checkHeaderNames(input.Request.Header, names["header"]), openapi3filter.ValidateRequest(ctx, input))
}

func checkHeaderNames(header http.Header, listed []string) error {
	listed = slices.Concat(listed, generalHeaders)
	for name := range header {
		if !slices.ContainsFunc(listed, func(other string) bool { return strings.EqualFold(name, other) }) {
			return fmt.Errorf("header %s is not listed", name)
		}
	}
	return nil
}

// checkProblem requires a problem to be among the examples of its response, because all problems share one schema.
func checkProblem(listed *openapi3.Response, answer *recorded) error {
	var got, want struct {
		Type, Title, Code, Retry string
		Status                   int
	}
	if err := json.Unmarshal(answer.body.Bytes(), &got); err != nil {
		return err
	}
	if got.Code == "key_reused" && strings.Contains(answer.body.String(), `"refund_id":`) {
		// The response's description gives this problem another retry than its example has.
		got.Retry = map[string]string{"never": "new_key"}[got.Retry]
	}
	if example := listed.Content[httpserver.ProblemType].Examples[got.Code]; example != nil {
		text, err := json.Marshal(example.Value.Value)
		if err == nil && json.Unmarshal(text, &want) == nil && got == want {
			return nil
		}
	}
	return fmt.Errorf("problem %+v is not among the examples", got)
}

// findRoute returns the request with the operation in openapi.yaml that matches its path and method, or nil.
func (d described) findRoute(r *http.Request) *openapi3filter.RequestValidationInput {
	for path, item := range d.model.Paths.Map() {
		parameters := map[string]string{}
		fits := func(want, got string) bool {
			if !strings.HasPrefix(want, "{") {
				return want == got
			}
			value, err := url.PathUnescape(got)
			parameters[strings.Trim(want, "{}")] = value
			return err == nil && got != ""
		}
		operation := item.Operations()[r.Method]
		if operation != nil && slices.EqualFunc(strings.Split(path, "/"), strings.Split(r.URL.EscapedPath(), "/"), fits) {
			return &openapi3filter.RequestValidationInput{
				Request: r, PathParams: parameters, Options: validationOptions,
				Route: &routers.Route{Spec: d.model, Path: path, PathItem: item, Method: r.Method, Operation: operation},
			}
		}
	}
	return nil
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
