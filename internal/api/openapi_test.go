package api

import (
	"encoding/json"
	"log/slog"
	"maps"
	"slices"
	"strconv"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"
	"github.com/gorilla/mux"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/httpserver"
)

func document(t *testing.T) *openapi3.T {
	t.Helper()
	model, err := openapi3.NewLoader().LoadFromData(openAPI)
	require.NoError(t, err)
	return model
}

func TestOpenAPIHasEveryRouteAndNoOther(t *testing.T) {
	t.Parallel()
	var routed, described []string
	router := (&API{log: slog.New(slog.DiscardHandler)}).routes()
	require.NoError(t, router.Walk(func(route *mux.Route, _ *mux.Router, _ []*mux.Route) error {
		path, err := route.GetPathTemplate()
		require.NoError(t, err)
		methods, err := route.GetMethods()
		require.NoError(t, err, "a route without methods takes them all")
		for _, method := range methods {
			routed = append(routed, method+" "+path)
		}
		return nil
	}))
	for path, item := range document(t).Paths.Map() {
		for method := range item.Operations() {
			described = append(described, method+" "+path)
		}
	}
	slices.Sort(routed)
	slices.Sort(described)
	require.Equal(t, routed, described)
}

// The document lists every problem of the API, with its docs link, under the
// responses for its status. It lists no other problems.
func TestOpenAPIHasEveryProblemAndNoOther(t *testing.T) {
	t.Parallel()
	model := document(t)
	known := map[string]int{}
	for _, kind := range apiProblems() {
		problem := kind.Problem()
		known[kind.Code()] = problem.Status
		example := model.Components.Examples[kind.Code()]
		require.NotNil(t, example, "components.examples has no %s", kind.Code())
		var described httpserver.Problem
		text, err := json.Marshal(example.Value.Value)
		require.NoError(t, err)
		require.NoError(t, json.Unmarshal(text, &described))
		problem.Detail = ""
		require.Equal(t, problem, described)
	}
	require.Len(t, known, len(model.Components.Examples))

	answered := map[string]bool{}
	for path, item := range model.Paths.Map() {
		for method, operation := range item.Operations() {
			for status, response := range operation.Responses.Map() {
				for _, code := range problemsOf(response.Value) {
					require.Equal(t, strconv.Itoa(known[code]), status, "%s %s: %s", method, path, code)
					answered[code] = true
				}
			}
		}
	}
	for code := range known {
		// Every problem belongs to some operation, except method_not_allowed,
		// because an unlisted method has no operation.
		require.Equal(t, code != httpserver.MethodNotAllowed.Code(), answered[code], "no operation answers with %s", code)
	}
}

func problemsOf(response *openapi3.Response) []string {
	if response.Content[httpserver.ProblemType] == nil {
		return nil
	}
	return slices.Collect(maps.Keys(response.Content[httpserver.ProblemType].Examples))
}
