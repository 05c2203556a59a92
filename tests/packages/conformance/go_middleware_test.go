//go:build slow && nightly && unix

package conformance_test

import (
	"context"
	"crypto"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"net/url"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/clientapps"
	"github.com/payonce/payonce/internal/testkit/pgtest"
)

// goPrintedTables pauses an order after its insert while the test holds a lock, and fails its commit once on request.
const goPrintedTables = `
CREATE TABLE orders (order_id text, paid_at timestamptz);
CREATE TABLE credits (order_id text);
CREATE TABLE alipay_key (modulus text);
CREATE TABLE failures (order_id text);
CREATE FUNCTION pause() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
	PERFORM pg_advisory_xact_lock(hashtext(TG_ARGV[0] || ' ' || NEW.order_id));
	IF TG_ARGV[0] = 'commit' AND NEW.order_id IN (TABLE failures) THEN RAISE 'the commit fails'; END IF;
	RETURN NULL;
END $$;
CREATE TRIGGER written AFTER INSERT ON orders FOR EACH ROW EXECUTE FUNCTION pause('written');
CREATE CONSTRAINT TRIGGER committing AFTER INSERT ON orders INITIALLY DEFERRED
	FOR EACH ROW EXECUTE FUNCTION pause('commit');`

// goPrintedApp has the imports, a framework's own code and the printed blocks as its three arguments.
const goPrintedApp = `package main

import ("context"; "net/http"; "os"; "github.com/payonce/payonce/clients/go/guard"; %s)

const insert = "INSERT INTO orders VALUES ($1)"

func main() {
	g := guard.Must(guard.New(context.Background(), os.Getenv("DATABASE_URL")))
	panic(http.ListenAndServe("127.0.0.1:"+os.Getenv("PORT"), build(g, os.Getenv("DATABASE_URL"))))
}
%s
%s`

const goPgxImports = `"github.com/jackc/pgx/v5"; "github.com/jackc/pgx/v5/pgxpool"; `

const goRSAImports = `"crypto"; "crypto/rsa"; "crypto/sha256"; "encoding/base64"; "math/big"`

const goNetHTTPApp = `
func caller(*http.Request) string { return "alice" }
func createOrder(w http.ResponseWriter, r *http.Request) {
	if _, err := r.Context().Value(txKey{}).(pgx.Tx).Exec(r.Context(), insert, guard.Of(r).Key); err != nil {
		panic(err)
	}
	w.WriteHeader(201)
}
var charge = createOrder
func build(g *guard.Guard, url string) http.Handler {
	mux := http.NewServeMux()
	pool, _ := pgxpool.New(context.Background(), url)
	patient, hasty := newHandler(g, pool, time.Hour), newHandler(g, pool, time.Second)
	mux.HandleFunc("POST /", func(w http.ResponseWriter, r *http.Request) {
		defer func() {
			if recover() != nil {
				w.WriteHeader(500)
			}
		}()
		if r.Header.Get("Hasty") != "" {
			hasty.ServeHTTP(w, r)
		} else {
			patient.ServeHTTP(w, r)
		}
	})
	mux.HandleFunc("POST /webhooks/alipay", func(w http.ResponseWriter, r *http.Request) {
		var modulus string
		_ = pool.QueryRow(r.Context(), "TABLE alipay_key").Scan(&modulus)
		n, _ := new(big.Int).SetString(modulus, 10)
		signature, _ := base64.StdEncoding.DecodeString(r.PostFormValue("sign"))
		r.PostForm.Del("sign")
		r.PostForm.Del("sign_type")
		digest := sha256.Sum256([]byte(r.PostForm.Encode())) // No value needs escaping.
		if rsa.VerifyPKCS1v15(&rsa.PublicKey{N: n, E: 65537}, crypto.SHA256, digest[:], signature) != nil {
			w.WriteHeader(400)
		} else if err := creditPayment(r.Context(), g, r.FormValue("trade_no"), r.FormValue("out_trade_no")); err != nil {
			panic(err)
		}
	})
	return mux
}`

const goGinApp = `
func caller(*gin.Context) string { return "alice" }
func createOrder(c *gin.Context) {
	if err := c.MustGet("tx").(*gorm.DB).Exec(insert, guard.Of(c.Request).Key).Error; err != nil {
		panic(err)
	}
	c.JSON(201, gin.H{})
}
func build(g *guard.Guard, url string) http.Handler {
	router := gin.Default()
	db, _ := gorm.Open(postgres.Open(url))
	addRoutes(router, g, db)
	return router
}`

const goEchoApp = `
func caller(echo.Context) string { return "alice" }
func createOrder(c echo.Context) error {
	if _, err := c.Get("tx").(pgx.Tx).Exec(c.Request().Context(), insert, guard.Of(c.Request()).Key); err != nil {
		return err
	}
	return c.JSON(201, struct{}{})
}
func build(g *guard.Guard, url string) http.Handler {
	e := echo.New()
	pool, _ := pgxpool.New(context.Background(), url)
	addRoutes(e, g, pool)
	return e
}`

func readGoBlock(t *testing.T, page, text string) string {
	return (&project{t: t}).readBlock("clients/go/"+page, text)
}

// startPrintedGo builds a program with the dependencies of the tutorial apps, and starts it on a new guard.
func startPrintedGo(t *testing.T, db *pgtest.DB, source string) *target {
	p, module := &project{t: t, dir: t.TempDir()}, findRoot(t)+"/tests/packages/conformance/frameworks/go"
	p.write("main.go", source)
	p.write("overlay.json", fmt.Sprintf(`{"Replace": {%q: %q}}`, module+"/printed/main.go", p.dir+"/main.go"))
	_, err := clientapps.Run(t.Context(), module,
		"go", "build", "-overlay", p.dir+"/overlay.json", "-ldflags=-s -w", "-o", p.dir+"/app", "./printed")
	require.NoError(t, err)
	admin, err := pgxpool.New(t.Context(), db.URL)
	require.NoError(t, err)
	t.Cleanup(admin.Close)
	s := &target{db: db, schema: "guard", admin: admin, log: createLog(t)}
	s.command, s.env = []string{p.dir + "/app"}, []string{"DATABASE_URL=" + db.URL}
	s.exec(t, readFile(t, "../../../clients/guard.sql"))
	s.exec(t, goPrintedTables)
	return s.start(t)
}

func TestGoTransactionInMiddleware(t *testing.T) {
	t.Parallel()
	const adapters, recipe = `"github.com/payonce/payonce/clients/go/`, "func inTransaction"
	echo := fmt.Sprintf(goPrintedApp, goPgxImports+`"github.com/labstack/echo/v4"; `+adapters+`guardecho"`,
		goEchoApp, readGoBlock(t, "docs/frameworks.md", "echo.MiddlewareFunc"))
	for name, source := range map[string]string{
		"Gin": fmt.Sprintf(goPrintedApp, `"github.com/gin-gonic/gin"; "gorm.io/gorm"; "gorm.io/driver/postgres"; `+
			adapters+`guardgin"; `+adapters+`guardgorm"`, goGinApp, readGoBlock(t, "docs/frameworks.md", recipe)),
		"Echo 4": echo,
		"Echo 5": strings.NewReplacer("echo/v4", "echo/v5", "guardecho", "guardecho5", "echo.Context", "*echo.Context").
			Replace(echo),
		"net/http": fmt.Sprintf(goPrintedApp, goPgxImports+`"time"; `+goRSAImports, goNetHTTPApp,
			readGoBlock(t, "docs/nethttp.md", recipe)+readGoBlock(t, "docs/nethttp.md", "func newHandler")+
				readGoBlock(t, "docs/jobs.md", "func creditPayment")),
	} {
		t.Run(name, func(t *testing.T) {
			s := startPrintedGo(t, pgtest.Empty(t), source)
			checkGoCommit(t, s, "/orders", "500 internal_error", "201", 1)
			if name == "net/http" {
				checkGoCommit(t, s, "/charges", "500", "409 outcome_unknown", 0)
				checkGoTimeout(t, s)
				checkGoWebhook(t, s)
			}
		})
	}
}

// checkGoCommit checks what a first request and its retry get if the commit does not happen, and counts their orders.
func checkGoCommit(t *testing.T, s *target, path, failed, retried string, orders int) {
	r := newRequest(path)
	s.exec(t, "INSERT INTO failures VALUES ($1)", r.id)
	s.expect(t, r, failed)
	s.exec(t, "DELETE FROM failures")
	s.expect(t, r, retried)
	require.Equal(t, orders, s.countOrders(t, r.id), "after a failed commit")

	r, doomed := newRequest(path), s.start(t)
	resume := s.pauseStep(t, "written", r.id, func() { go doomed.send(t.Context(), r) })
	doomed.killAndResume(t, []func(){resume})
	s.expireLease(t, r.id)
	s.expect(t, r, retried)
	require.Equal(t, orders, s.countOrders(t, r.id), "after a kill")

	r = newRequest(path)
	waiting, leave := context.WithCancel(t.Context())
	left := make(chan response)
	resume = s.pauseStep(t, "written", r.id, func() { go func() { left <- s.send(waiting, r) }() })
	leave()
	require.Zero(t, (<-left).status)
	s.sendDuplicate(t.Context(), r).expect(t, "409 key_in_progress")
	resume()
	s.sendWhileHeld(t.Context(), r).expect(t, "201 replay")
	require.Equal(t, 1, s.countOrders(t, r.id), "after a disconnect")
}

// checkGoTimeout checks that the retry gets the success of a handler that finished after its timeout.
func checkGoTimeout(t *testing.T, s *target) {
	r, first := newRequest("/charges"), make(chan response, 1)
	resume := s.pauseStep(t, "written", r.id, func() {
		go func() { first <- s.sendOnce(t.Context(), r.with("Hasty", "yes")) }()
	})
	require.Equal(t, 503, (<-first).status)
	resume()
	s.sendWhileHeld(t.Context(), r).expect(t, "201 replay")
	require.Equal(t, 1, s.countOrders(t, r.id), "after a timeout")
}

// checkGoWebhook reports two payments again after 400 days. An earlier receiver stored one of them for only 30 days.
func checkGoWebhook(t *testing.T, s *target) {
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	require.NoError(t, err)
	s.exec(t, "INSERT INTO alipay_key VALUES ('"+key.N.String()+"')")
	notify := func(status, order string) request {
		form := "out_trade_no=" + order + "&trade_no=trade-" + order + "&trade_status=" + status
		digest := sha256.Sum256([]byte(form))
		signature, err := rsa.SignPKCS1v15(nil, key, crypto.SHA256, digest[:])
		require.NoError(t, err)
		return newRequest("/webhooks/alipay").with("Content-Type", "application/x-www-form-urlencoded").
			withBody(form + "&sign_type=RSA2&sign=" + url.QueryEscape(base64.StdEncoding.EncodeToString(signature)))
	}
	s.exec(t, `INSERT INTO orders VALUES ('new', NULL), ('old', now()); INSERT INTO credits VALUES ('old');
		SELECT guard.once('shop:webhook:alipay', 'trade-old', '30 days')`)
	paid := notify("TRADE_SUCCESS", "new")
	s.expect(t, paid.withBody(strings.ReplaceAll(paid.body, "=new", "=old")), "400")
	s.expect(t, paid, "200", "200")
	s.exec(t, "UPDATE guard.idempotency_keys SET "+
		pgtest.Backdate("400 days", "locked_at", "lease_until", "created_at", "completed_at", "expires_at")+
		" WHERE key LIKE 'trade-%'")
	require.Equal(t, 1, s.count(t, "guard.idempotency_keys WHERE key = 'trade-new' AND expires_at > now()"))
	for _, order := range []string{"new", "old"} {
		s.expect(t, notify("TRADE_FINISHED", order), "200")
		require.Equal(t, 1, s.count(t, "credits WHERE order_id = $1", order))
	}
}

func TestGoQuickStartSurvivesARestart(t *testing.T) {
	t.Parallel()
	server := pgtest.Server(t)
	s := startPrintedGo(t, server.Empty(t), readGoBlock(t, "README.md", " added\n"))
	charge := func() request { return newRequest("/charges").with("X-Tenant", "acme").with("X-User", "alice") }
	first := charge()
	s.expect(t, first.with("Idempotency-Key"), "400 idempotency_key_missing")
	s.expect(t, first, "201")
	server.Stop(t)
	s.sendOnce(t.Context(), first).expect(t, "503 database_unavailable")
	server.Restart(t)
	s.expect(t, first, "201 replay")
	s.expect(t, charge(), "201", "201 replay")
}
