import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.zaxxer.hikari.HikariDataSource;
import jakarta.servlet.Filter;
import jakarta.servlet.MultipartConfigElement;
import jakarta.servlet.ServletException;
import jakarta.servlet.http.HttpServlet;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.lang.reflect.Proxy;
import java.net.HttpURLConnection;
import java.net.URI;
import java.sql.Connection;
import java.sql.PreparedStatement;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.Function;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.zip.GZIPOutputStream;
import javax.sql.DataSource;
import org.apache.catalina.Context;
import org.apache.catalina.Wrapper;
import org.apache.catalina.startup.Tomcat;
import org.apache.tomcat.dbcp.dbcp2.BasicDataSource;
import org.apache.tomcat.util.descriptor.web.FilterDef;
import org.apache.tomcat.util.descriptor.web.FilterMap;

/** The conformance app in Tomcat. ../README.md describes its routes. */
public class App {
    static final DataSource CLAIMS = newPool(10, 2000, true);
    static final DataSource ORDERS = newPool(Integer.parseInt(System.getenv().getOrDefault("POOL_SIZE", "10")), 30_000, false);
    static final ObjectMapper JSON = new ObjectMapper();
    static Context context;

    interface Handler {
        void handle(HttpServletRequest request, HttpServletResponse response) throws Exception;
    }

    public static void main(String[] arguments) throws Exception {
        System.setProperty("http.keepAlive", "false");
        Tomcat tomcat = new Tomcat();
        tomcat.setBaseDir(System.getProperty("java.io.tmpdir") + "/" + System.getenv("PORT"));
        tomcat.setPort(Integer.parseInt(System.getenv("PORT")));
        tomcat.getConnector().setProperty("address", "127.0.0.1");
        tomcat.getConnector().setProperty("compression", "on");
        context = tomcat.addContext("", null);
        filter("store", "/*", new IdempotencyGuard.StoreResponses());
        filter("login", "/*", (request, out, chain) -> {
            HttpServletResponse response = (HttpServletResponse) out;
            response.setHeader("Access-Control-Allow-Origin", "*");
            if (((HttpServletRequest) request).getHeader("Authorization") == null) {
                response.sendError(401);
            } else {
                chain.doFilter(request, response);
            }
        });
        IdempotencyGuard guard = post("/charges", App::charge);
        post("/recovering", App::charge).recovers = true;
        post("/orders", App::charge).transaction = ORDERS;
        post("/held", (request, response) -> {
            String order = field(request.getReader().readLine(), "order_id");
            callProvider("POST", order);
            try (Connection tx = begin()) {
                IdempotencyGuard.Claim.of(request).hold(tx);
                insert(tx, order);
                tx.commit();
            }
            response.setStatus(201);
        }).recovers = true;
        serve("/messages", (request, response) -> {
            String order = field(request.getReader().readLine(), "order_id");
            try (Connection tx = begin()) {
                if (guard.once(tx, "queue", order, Duration.ofDays(1))) {
                    insert(tx, order);
                    callProvider("POST", order);
                }
                tx.commit();
            }
            response.setStatus(204);
        });
        post("/echo", (request, response) -> {
            boolean gzip = "gzip".equals(request.getParameter("tag"));
            response.setContentType("application/octet-stream");
            response.setHeader(gzip ? "Content-Encoding" : "ETag", request.getParameter("tag"));
            try (OutputStream out = gzip ? new GZIPOutputStream(response.getOutputStream()) : response.getOutputStream()) {
                request.getInputStream().transferTo(out);
            }
        });
        post("/uploads", (request, response) -> request.getPart("file").getInputStream().transferTo(response.getOutputStream()));
        Handler capture = (request, response) -> response.setStatus(204);
        post("/capture", capture);
        post("/unscoped", capture);
        serve("/unguarded", capture);
        addOptionRoutes();
        addWaitingRoutes();
        addJobRoute();
        addBenchmarkRoutes();
        tomcat.start();
        tomcat.getServer().await();
    }

    static void addOptionRoutes() {
        IdempotencyGuard durable = post("/orders/durable", App::charge);
        durable.transaction = ORDERS;
        durable.durableClaim = true;
        IdempotencyGuard shortLease = post("/orders/short-lease", App::charge);
        shortLease.transaction = ORDERS;
        shortLease.lease = Duration.ofSeconds(1);
        post("/orders/earlier-write", App::charge).transaction = (DataSource) Proxy.newProxyInstance(
            App.class.getClassLoader(), new Class<?>[] {DataSource.class}, (source, method, arguments) -> {
                Connection tx = begin();
                insert(tx, "earlier");
                return tx;
            });
        post("/one-connection", App::charge).transaction = newPool(1, 2000, false);
        post("/unlimited", (request, response) -> request.getInputStream().transferTo(response.getOutputStream())).limit = Integer.MAX_VALUE;
        post("/one-claim", newPool(1, 2000, true), App::charge);
        IdempotencyGuard enveloped = post("/enveloped", (request, response) -> {
            String body = request.getReader().readLine();
            insert(IdempotencyGuard.Claim.of(request).tx(), field(body, "order_id"));
            response.setHeader("Code", field(body, "code"));
        });
        enveloped.transaction = ORDERS;
        enveloped.optional = true;
        enveloped.key = request -> {
            try {
                return field(request.getReader().readLine(), "request_no");
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        };
        enveloped.classify = (status, headers, body) -> IdempotencyGuard.Result.valueOf(headers.get("code"));
    }

    static void addWaitingRoutes() {
        post("/waiting", App::charge).waitFor = Duration.ofMinutes(1);
        post("/waiting/briefly", App::charge).waitFor = Duration.ofMillis(300);
        IdempotencyGuard orders = post("/orders/waiting", App::charge);
        orders.transaction = ORDERS;
        orders.waitFor = Duration.ofMinutes(1);
    }

    static void addJobRoute() {
        IdempotencyGuard.Jobs jobs = new IdempotencyGuard.Jobs(CLAIMS);
        jobs.transactionPool = ORDERS;
        jobs.schema = System.getenv("SCHEMA");
        serve("/jobs", (request, response) -> {
            JsonNode body = JSON.readTree(request.getInputStream());
            Map<String, Object> report = new HashMap<>();
            try {
                IdempotencyGuard.RunResult<Object> result = runJob(jobs, body);
                report.put("outcome", result.replayed() ? "replayed" : "ran");
                boolean isCycle = body.path("then").asText().equals("unserializable") && result.value() != null;
                report.put("value", isCycle ? "unserializable" : result.value());
            } catch (IdempotencyGuard.RunException e) {
                String name = e.getClass().getSimpleName().replace("Exception", "");
                report.put("outcome", name.replaceAll("(?<=.)(?=[A-Z])", "_").toLowerCase(Locale.ROOT));
                report.put("retry_after_ms", e instanceof IdempotencyGuard.InProgressException running ? running.retryAfter().toMillis()
                    : e instanceof IdempotencyGuard.UnavailableException down ? down.retryAfter().toMillis() : 0);
            } catch (IllegalArgumentException e) {
                report.put("outcome", "invalid");
            } catch (IllegalStateException e) {
                report.put("outcome", "error");
            }
            JSON.writeValue(response.getOutputStream(), report);
        });
    }

    static IdempotencyGuard.RunResult<Object> runJob(IdempotencyGuard.Jobs jobs, JsonNode body) throws Exception {
        String order = body.path("order_id").asText();
        String then = body.path("then").asText();
        IdempotencyGuard.RunOptions options = IdempotencyGuard.RunOptions.defaults().recovers(body.path("recovers").asBoolean())
            .transaction(body.path("transaction").asBoolean()).lease(Duration.ofMillis(body.path("lease_ms").asLong(60_000)))
            .waitFor(Duration.ofMillis(body.path("wait_ms").asLong()));
        Object arguments = then.equals("bad_arguments") ? List.of(Double.NaN) : JSON.convertValue(body.get("arguments"), Object.class);
        return jobs.run(body.path("scope").asText(), body.path("key").asText(), arguments, Object.class, options, claim -> {
            if (options.hasTransaction()) {
                insert(claim.tx(), order);
            }
            if (callProvider("POST", order + "?" + claim.downstreamKey) == 503) {
                claim.release();
                throw new IllegalStateException("the provider is down");
            }
            if (then.equals("abandon")) {
                claim.abandon();
            }
            List<Object> cycle = new ArrayList<>();
            cycle.add(cycle);
            return switch (then) {
                case "large" -> ".".repeat(2 << 20);
                case "unserializable" -> cycle;
                case "nothing" -> null;
                default -> Map.of("order", order, "recovered", claim.recovered);
            };
        });
    }

    static void addBenchmarkRoutes() {
        serve("/own-transaction", (request, response) -> {
            try (Connection tx = begin()) {
                insert(tx, request.getHeader("Idempotency-Key"));
                tx.commit();
            }
            response.setStatus(204);
        });
        post("/one-transaction", (request, response) -> {
            insert(IdempotencyGuard.Claim.of(request).tx(), request.getHeader("Idempotency-Key"));
            response.setStatus(204);
        }).transaction = ORDERS;
    }

    static void charge(HttpServletRequest request, HttpServletResponse response) throws Exception {
        String body = request.getReader().readLine();
        String order = field(body, "order_id");
        IdempotencyGuard.Claim claim = IdempotencyGuard.Claim.of(request);
        if (request.getRequestURI().startsWith("/orders")) {
            insert(claim.tx(), order);
            if (!field(body, "sql").isEmpty()) {
                claim.tx().createStatement().execute(field(body, "sql"));
            }
            endTransaction(claim.tx(), field(body, "calls"), order);
        }
        int status = claim.recovered && callProvider("GET", order) == 200 ? 201 : callProvider("POST", order + "?" + claim.downstreamKey);
        if (status == 503) {
            claim.release();
        }
        if (status == 307 || status == 308) {
            response.setStatus(status);
            return;
        }
        if (status != 201) {
            response.sendError(status, "declined");
            return;
        }
        String json = "{\"order_id\":\"%s\",\"padding\":\"%s\"}".formatted(order, ".".repeat(Integer.parseInt("0" + field(body, "padding"))));
        response.setStatus(201);
        response.setHeader("Location", "/" + order);
        response.setHeader("Content-Disposition", "attachment");
        response.setHeader("Set-Cookie", "seen=yes");
        response.setContentType("application/json");
        response.setContentLength(json.length());
        response.getWriter().print(field(body, "then").equals("break") ? "{" : json);
        if (!field(body, "then").isEmpty()) {
            throw new IllegalStateException("after the response");
        }
    }

    static void endTransaction(Connection tx, String calls, String order) throws Exception {
        if (calls.contains("rollback")) {
            tx.rollback();
            insert(tx, order);
        }
        if (calls.contains("commit")) {
            tx.commit();
        }
    }

    static Connection begin() throws Exception {
        Connection tx = ORDERS.getConnection();
        tx.setAutoCommit(false);
        return tx;
    }

    static int callProvider(String method, String path) throws Exception {
        HttpURLConnection call = (HttpURLConnection) URI.create("http://" + System.getenv("PROVIDER") + "/" + path).toURL().openConnection();
        call.setRequestMethod(method);
        if (call.getResponseCode() == 500) {
            throw new IllegalStateException("the provider failed");
        }
        return call.getResponseCode();
    }

    static void insert(Connection tx, String order) throws Exception {
        execute(tx, "INSERT INTO orders (order_id) VALUES (?)", order);
    }

    static void execute(Connection db, String sql, Object... arguments) throws Exception {
        try (PreparedStatement statement = db.prepareStatement(sql)) {
            for (int i = 0; i < arguments.length; i++) {
                statement.setObject(i + 1, arguments[i]);
            }
            statement.execute();
        }
    }

    static String field(String json, String name) {
        Matcher found = Pattern.compile("\"" + name + "\":\"?([^\",}]+)").matcher(json);
        return found.find() ? found.group(1) : "";
    }

    static IdempotencyGuard post(String path, Handler handler) {
        return post(path, CLAIMS, handler);
    }

    static IdempotencyGuard post(String path, DataSource pool, Handler handler) {
        Function<HttpServletRequest, String> scope = request -> path.equals("/unscoped") ? null : request.getHeader("Authorization");
        IdempotencyGuard guard = IdempotencyGuard.scoped(pool, scope);
        guard.schema = System.getenv("SCHEMA");
        guard.claimTimeout = Duration.ofSeconds(Long.parseLong(System.getenv().getOrDefault("CLAIM_TIMEOUT", "2")));
        // A test counts the app's connections during a request to /one-connection. The filter's init method would open
        // an extra connection in that route's pool. To skip init, register only doFilter.
        filter(path, path, path.equals("/one-connection") ? guard::doFilter : guard);
        serve(path, handler);
        return guard;
    }

    static void filter(String name, String path, Filter filter) {
        FilterDef definition = new FilterDef();
        definition.setFilterName(name);
        definition.setFilter(filter);
        context.addFilterDef(definition);
        FilterMap map = new FilterMap();
        map.setFilterName(name);
        map.addURLPattern(path);
        context.addFilterMap(map);
    }

    static void serve(String path, Handler handler) {
        Wrapper servlet = Tomcat.addServlet(context, path, new HttpServlet() {
            @Override protected void doPost(HttpServletRequest request, HttpServletResponse response) throws ServletException {
                try {
                    handler.handle(request, response);
                } catch (Exception e) {
                    throw new ServletException(e);
                }
            }
        });
        servlet.setMultipartConfigElement(new MultipartConfigElement(""));
        servlet.addMapping(path);
    }

    /**
     * Returns a HikariCP pool. If the variable DBCP is set, the guard gets a DBCP pool instead. That pool waits forever
     * for a free connection, which tests the guard's own timeout.
     */
    static DataSource newPool(int size, long timeoutMs, boolean forGuard) {
        URI database = URI.create(System.getenv("DATABASE_URL"));
        String[] account = database.getUserInfo().split(":");
        String url = "jdbc:postgresql://" + database.getHost() + ":" + database.getPort() + database.getPath()
            + "?user=" + account[0] + "&password=" + account[1];
        if (System.getenv("POOLED") != null && !forGuard) {
            url += "&prepareThreshold=0"; // The guard detects the pooler itself; only the application's own statements need this.
        }
        if (forGuard && System.getenv("DBCP") != null) {
            BasicDataSource pool = new BasicDataSource();
            pool.setUrl(url);
            pool.setMaxTotal(size);
            pool.setDefaultAutoCommit(false);
            return pool;
        }
        HikariDataSource pool = new HikariDataSource();
        pool.setJdbcUrl(url);
        pool.setMaximumPoolSize(size);
        pool.setConnectionTimeout(timeoutMs);
        return pool;
    }
}
