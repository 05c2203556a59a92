//go:build slow && nightly && unix

package conformance_test

import (
	"context"
	"net/url"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/database/localpg"
	"github.com/payonce/payonce/internal/testkit/clientapps"
	"github.com/payonce/payonce/internal/testkit/replication"
)

// springSurroundings has a filter that holds a transaction around /orders, and a route that uses no database.
const springSurroundings = `package shop;
import jakarta.servlet.*;
import org.springframework.transaction.support.TransactionTemplate;
import org.springframework.web.bind.annotation.*;
@RestController
class Surroundings implements Filter {
    @org.springframework.beans.factory.annotation.Autowired
    private TransactionTemplate transactions;
    @org.springframework.beans.factory.annotation.Autowired
    private org.springframework.jdbc.core.JdbcTemplate jdbc;
    @PostMapping("/orders")
    @ResponseStatus(org.springframework.http.HttpStatus.CREATED)
    @io.github.payonce.spring.Idempotent(scope = "getHeader('X-User')")
    public void create(@RequestBody java.util.Map<String, String> order) {
        jdbc.update("INSERT INTO orders (item) VALUES (?)", order.get("item"));
    }
    @PostMapping("/calls")
    @io.github.payonce.spring.Idempotent(scope = "'shop'")
    public String call() { return "called"; }
    public void doFilter(ServletRequest request, ServletResponse response, FilterChain chain) {
        Runnable rest = () -> {
            try { chain.doFilter(request, response); } catch (Exception e) { throw new IllegalStateException(e); }
        };
        if (((jakarta.servlet.http.HttpServletRequest) request).getRequestURI().equals("/orders")) {
            transactions.executeWithoutResult(status -> rest.run());
        } else {
            rest.run();
        }
    }
}`

// TestJavaSpringPagesUnderFaults runs the README's app and a route whose filter commits in one application.
// Its URL names a primary and its standby.
func TestJavaSpringPagesUnderFaults(t *testing.T) {
	t.Parallel()
	const readme = "clients/java/README.md"
	p, primary := newProject(t), startServer(t)
	p.db = primary.Empty(t)
	p.write("Shop.java", p.readBlock(readme, " added\n"))
	p.write("Surroundings.java", springSurroundings)
	command, err := clientapps.BuildSpringApp(t.Context(), findRoot(t), t.TempDir(), "boot4-junit", "shop.Shop",
		"clients/java/tests/src/test/resources", p.dir+"/*.java")
	require.NoError(t, err)
	p.write("start.sh", "exec "+strings.Join(command, " "))
	p.run(`psql -q1 -f "$ROOT/clients/guard.sql" -c 'CREATE TABLE public.charges (id uuid, amount int)' "$DATABASE_URL"`)
	standby := startSpringStandby(t, primary.Cluster)
	database, err := url.Parse(p.db.URL)
	require.NoError(t, err)
	password, _ := database.User.Password()
	hosts := database.Host + "," + standby.Address()
	p.env = append(p.env, "SPRING_DATASOURCE_URL=jdbc:postgresql://"+hosts+database.Path+"?targetServerType=primary",
		"SPRING_DATASOURCE_USERNAME="+database.User.Username(), "SPRING_DATASOURCE_PASSWORD="+password,
		"SERVER_ADDRESS=127.0.0.1", "PAYONCE_POOLSIZE=1")
	h := startHeldOrders(p, "export SERVER_PORT=$PORT; exec sh start.sh")
	h.check("/orders", false)

	charge := newRequest("/charges").with("X-Tenant", "acme").with("X-User", "alice").withBody(`{"amount": 5}`)
	h.server.expect(t, charge, "201")
	primary.Restart(t)
	h.conn = p.db.Conn(t)
	time.Sleep(time.Second) // HikariCP hands out a dead connection unchecked if it was used in the last 500 ms.
	h.server.expect(t, charge, "201 replay")
	h.server.expect(t, charge.with("X-User", "bob"), "201")
	require.Equal(t, 2, h.count("public.charges"))

	call := newRequest("/calls")
	h.server.expect(t, call, "200")
	await(t, "the standby has caught up", func() bool {
		return h.count("pg_stat_replication WHERE replay_lsn = pg_current_wal_lsn()") == 1
	})
	h.exec("ALTER SYSTEM SET default_transaction_read_only = on")
	h.exec("SELECT pg_reload_conf()")
	await(t, "the primary is read-only", func() bool {
		return h.count("pg_settings WHERE name = 'default_transaction_read_only' AND setting = 'on'") == 1
	})
	h.server.expect(t, call, "200 replay")
	require.NoError(t, replication.Promote(t.Context(), standby))
	h.server.expect(t, newRequest("/calls"), "200", "200 replay")
	h.server.expect(t, call, "200 replay")
	h.exec("ALTER SYSTEM RESET default_transaction_read_only") // so that the database can be dropped
	h.exec("SELECT pg_reload_conf()")
}

func startSpringStandby(t *testing.T, primary *localpg.Cluster) *localpg.Cluster {
	dir, err := os.MkdirTemp("", "payonce-standby") // PostgreSQL's account cannot enter t.TempDir
	require.NoError(t, err)
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	require.NoError(t, os.Chmod(dir, 0o755))
	standby, err := primary.Replicate(t.Context(), "standby", "", localpg.Options{
		DataDir: dir, Settings: map[string]string{"max_connections": "300", "shared_preload_libraries": ""},
	})
	require.NoError(t, err)
	t.Cleanup(func() { _ = standby.Stop(context.WithoutCancel(t.Context())) })
	return standby
}
