package api

import (
	"log/slog"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/gorilla/mux"
	"github.com/pb33f/libopenapi"
	v3 "github.com/pb33f/libopenapi/datamodel/high/v3"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/httpserver"
)

func document(t *testing.T) *v3.Document {
	t.Helper()
	document, err := libopenapi.NewDocument(openAPI)
	require.NoError(t, err)
	model, err := document.BuildV3Model()
	require.NoError(t, err)
	return &model.Model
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
	for path, item := range document(t).Paths.PathItems.FromOldest() {
		for method := range item.GetOperations().FromOldest() {
			described = append(described, strings.ToUpper(method)+" "+path)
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
		example := model.Components.Examples.GetOrZero(kind.Code())
		require.NotNil(t, example, "components.examples has no %s", kind.Code())
		var described httpserver.Problem
		require.NoError(t, example.Value.Decode(&described))
		problem.Detail = ""
		require.Equal(t, problem, described)
	}
	require.Len(t, known, model.Components.Examples.Len())

	answered := map[string]bool{}
	for path, item := range model.Paths.PathItems.FromOldest() {
		for method, operation := range item.GetOperations().FromOldest() {
			for status, response := range operation.Responses.Codes.FromOldest() {
				for _, code := range problemsOf(response) {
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

func problemsOf(response *v3.Response) []string {
	if response.Content == nil || response.Content.GetOrZero(httpserver.ProblemType) == nil {
		return nil
	}
	return slices.Collect(response.Content.GetOrZero(httpserver.ProblemType).Examples.KeysFromOldest())
}
