package recipes

import (
	"encoding/json"
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"testing"
	"time"

	"github.com/labstack/echo/v5"
	"github.com/labstack/echo/v5/middleware"
	"github.com/stretchr/testify/require"
	"github.com/swaggo/swag"

	"github.com/payonce/payonce/clients/go/guard"
	"github.com/payonce/payonce/clients/go/guardecho5"
)

func TestSwag(t *testing.T) {
	dir := t.TempDir()
	writeFile(t, dir, "go.mod", "module shop\n")
	writeFile(t, dir, "main.go", "package main\n\n// @title Shop\nfunc main() {}\n\n// @Success 201 {string} string \"Created\"\n"+
		readBlock("nethttp.md", "@Param")+"// @Router /orders [post]\nfunc createOrder() {}\n")
	parser := swag.New(swag.SetStrict(true))
	require.NoError(t, parser.ParseAPI(dir, "main.go", 1))
	operation := parser.GetSwagger().Paths.Paths["/orders"].Post
	require.Len(t, operation.Parameters, 1)
	key, responses := operation.Parameters[0], operation.Responses.StatusCodeResponses
	require.Equal(t, []any{"Idempotency-Key", "header", true, int64(255)}, []any{key.Name, key.In, key.Required, *key.MaxLength})
	require.Contains(t, responses[http.StatusCreated].Headers, "Idempotency-Replayed")

	var contract struct {
		Problems map[string]struct {
			Code       string
			Status     int
			RetryAfter int `json:"retry_after"`
		}
	}
	require.NoError(t, json.Unmarshal(must(os.ReadFile("../../../../../clients/contract.json")), &contract))
	require.Len(t, responses, 4)
	for _, problem := range contract.Problems {
		if response, ok := responses[problem.Status]; ok {
			require.Contains(t, response.Description, problem.Code)
			require.Contains(t, string(must(json.Marshal(response.Schema))), `"code":{"type":"string"}`)
			_, hasHeader := response.Headers["Retry-After"]
			require.Equal(t, problem.RetryAfter > 0, hasHeader, problem.Code)
		}
	}
}

func TestCORS(t *testing.T) {
	p := newProject(t)
	p.run(command + " install")
	writeFile(t, p.dir, "main.go", `package main

import (
	"context"
	"fmt"
	"net/http/httptest"
	"os"
	"strings"

	"github.com/gin-contrib/cors"
	"github.com/gin-gonic/gin"
	"github.com/payonce/payonce/clients/go/guard"
	"github.com/payonce/payonce/clients/go/guardgin"
)

func main() {
	gin.SetMode(gin.ReleaseMode)
	config := cors.DefaultConfig()
	config.AllowOrigins = []string{"https://shop.test"}
`+readBlock("frameworks.md", "AddAllowHeaders")+`
	router := gin.New()
	router.Use(guardgin.StoreResponses, cors.New(config))
	send := func(method, key, body, header string) {
		w, r := httptest.NewRecorder(), httptest.NewRequest(method, "/", strings.NewReader(body))
		r.Header.Set("Origin", "https://shop.test")
		r.Header.Set("Idempotency-Key", key)
		router.ServeHTTP(w, r)
		fmt.Println(w.Code, w.Header().Get("Access-Control-Allow-Origin"), w.Header().Get("Access-Control-"+header+"-Headers"), w.Header()["Idempotency-Replayed"])
	}
	g := guard.Must(guard.New(context.Background(), os.Getenv("DATABASE_URL")))
	g.SetClaimTimeout(60e9)
	router.POST("/", guardgin.Middleware(g, func(*gin.Context) string { return "alice" }), func(c *gin.Context) {
		send("POST", "1", "", "Expose")
		c.Status(201)
	})
	send("OPTIONS", "", "", "Allow")
	for _, request := range [][2]string{{"1", ""}, {"1", ""}, {"1", "other"}, {"", ""}} {
		send("POST", request[0], request[1], "Expose")
	}
}`)
	p.run("go build -o shop main.go") // It prints the modules that it downloads.
	const exposed = " https://shop.test Idempotency-Replayed,Retry-After "
	require.Equal(t, "204 https://shop.test Origin,Content-Length,Content-Type,Idempotency-Key []\n"+
		"409"+exposed+"[]\n201"+exposed+"[]\n201"+exposed+"[true]\n422"+exposed+"[]\n400"+exposed+"[]\n", p.run("./shop"))
}

func TestEcho5(t *testing.T) {
	p := newProject(t)
	must(p.db.ExecContext(t.Context(), must(guard.SQL("guard"))))
	g := must(guard.New(t.Context(), p.url))
	defer g.Close()
	for status, guarded := range map[int]echo.MiddlewareFunc{
		http.StatusPaymentRequired:     guardecho5.Middleware(g, func(*echo.Context) string { return "alice" }, guard.JoinDB(p.db)),
		http.StatusInternalServerError: echo.WrapMiddleware(g.Middleware(func(*http.Request) string { return "bob" }, guard.JoinDB(p.db))),
	} {
		must(p.db.ExecContext(t.Context(), "CREATE TABLE IF NOT EXISTS orders ()"))
		e := echo.New()
		e.POST("/", func(c *echo.Context) error {
			must(guard.Of(c.Request()).SQL.ExecContext(c.Request().Context(), "INSERT INTO orders DEFAULT VALUES"))
			return echo.NewHTTPError(http.StatusPaymentRequired, "declined")
		}, guarded)
		first, retry := post(t, e, "1", ""), post(t, e, "1", "")
		require.Equal(t, []int{status, status}, []int{first.Code, retry.Code})
		require.Equal(t, status == http.StatusPaymentRequired, retry.Header().Get("Idempotency-Replayed") != "")
		require.Zero(t, must(must(p.db.ExecContext(t.Context(), "DELETE FROM orders")).RowsAffected()))
	}
}

func TestEcho5RedirectsAndSecondResponses(t *testing.T) {
	p := newProject(t)
	must(p.db.ExecContext(t.Context(), must(guard.SQL("guard"))))
	g := must(guard.New(t.Context(), p.url))
	defer g.Close()
	g.SetClaimTimeout(time.Minute)
	thenFail := func(fail echo.HandlerFunc) echo.MiddlewareFunc {
		return func(next echo.HandlerFunc) echo.HandlerFunc {
			return func(c *echo.Context) error { return errors.Join(next(c), fail(c)) }
		}
	}
	for key, c := range map[string]struct {
		inner echo.MiddlewareFunc
		retry string
		want  []int // the first status, the retry's, and the handler's runs
	}{
		"json": {thenFail(func(c *echo.Context) error { return c.JSON(429, "later") }), "/a", []int{500, 409, 1}},
		"text": {thenFail(func(c *echo.Context) error { return c.String(401, "later") }), "/a", []int{500, 409, 1}},
		"slash": {
			middleware.AddTrailingSlashWithConfig(middleware.AddTrailingSlashConfig{RedirectCode: 308}),
			"/a/", []int{308, 201, 1},
		},
	} {
		e, runs := echo.New(), 0
		scope := func(*echo.Context) string { return "alice" }
		e.Use(guardecho5.StoreResponses, guardecho5.Middleware(g, scope), c.inner)
		e.POST("/*", func(c *echo.Context) error { runs++; return c.JSON(http.StatusCreated, "paid") })
		send := func(path string) int {
			w, r := httptest.NewRecorder(), httptest.NewRequestWithContext(t.Context(), http.MethodPost, path, nil)
			r.Header.Set("Idempotency-Key", key)
			e.ServeHTTP(w, r)
			return w.Code
		}
		first, retry := send("/a"), send(c.retry)
		require.Equal(t, c.want, []int{first, retry, runs}, key)
	}
}

// serviceError is the error of an SDK, with the status that its service has sent.
type serviceError int

func (e serviceError) Error() string   { return "the mail service refused" }
func (e serviceError) StatusCode() int { return int(e) }

func TestNoErrorOfEcho5ReleasesAKey(t *testing.T) {
	p := newProject(t)
	must(p.db.ExecContext(t.Context(), must(guard.SQL("guard"))))
	g := must(guard.New(t.Context(), p.url))
	defer g.Close()
	g.SetClaimTimeout(time.Minute)
	for key, c := range map[string]struct {
		err  error
		want []int // the first status, the retry's, and the handler's runs
	}{
		"foreign-401": {serviceError(401), []int{401, 409, 1}},
		"foreign-429": {errors.Join(serviceError(429)), []int{429, 409, 1}},
		"decline":     {serviceError(402), []int{402, 402, 1}},
		"own-401":     {echo.ErrUnauthorized, []int{401, 409, 1}},
		"own-425":     {echo.NewHTTPError(425, "later"), []int{425, 409, 1}},
		"own-429":     {echo.ErrTooManyRequests, []int{429, 409, 1}},
		"wrapped":     {echo.ErrTooManyRequests.Wrap(serviceError(429)), []int{429, 409, 1}},
	} {
		e, runs := echo.New(), 0
		e.Use(guardecho5.StoreResponses, guardecho5.Middleware(g, func(*echo.Context) string { return "alice" }))
		e.POST("/", func(*echo.Context) error { runs++; return c.err })
		first, retry := post(t, e, key, ""), post(t, e, key, "")
		require.Equal(t, c.want, []int{first.Code, retry.Code, runs}, key)
	}
}
