import jakarta.servlet.AsyncContext;
import jakarta.servlet.Filter;
import jakarta.servlet.FilterChain;
import jakarta.servlet.ReadListener;
import jakarta.servlet.ServletException;
import jakarta.servlet.ServletInputStream;
import jakarta.servlet.ServletOutputStream;
import jakarta.servlet.ServletRequest;
import jakarta.servlet.ServletResponse;
import jakarta.servlet.WriteListener;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletRequestWrapper;
import jakarta.servlet.http.HttpServletResponse;
import jakarta.servlet.http.HttpServletResponseWrapper;
import jakarta.servlet.http.Part;
import java.io.BufferedReader;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.io.OutputStreamWriter;
import java.io.PrintWriter;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.SQLWarning;
import java.sql.Statement;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import java.util.logging.Level;
import java.util.logging.Logger;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.zip.GZIPInputStream;
import java.util.zip.InflaterInputStream;
import javax.sql.DataSource;
import org.postgresql.PGStatement;
import org.postgresql.util.PSQLException;
import org.postgresql.util.PSQLWarning;

/**
 * Runs a servlet once per Idempotency-Key: a filter for jakarta.servlet 6 and Java 17. Add it after authentication.
 *
 * <pre>context.addFilter("idempotency", IdempotencyGuard.scoped(pool, HttpServletRequest::getRemoteUser))</pre>
 *
 * Reserve the pool for the guard. Manual: https://github.com/payonce/payonce/blob/main/docs/middleware.md
 */
public class IdempotencyGuard implements Filter {
    // Generated from clients/contract.json by `make generate`.
    private static final String BEGIN = "SELECT outcome, coalesce(response_status, 0) AS status, ARRAY(SELECT unnest(ARRAY[h.key, h.value]) FROM jsonb_each_text(response_headers) AS h) AS headers, response_body AS body, coalesce(fence, 0)::text AS fence, recovered, coalesce(downstream_key, '') AS downstream_key, check_first FROM guard.begin_request(p_scope => ?::text, p_key => ?::text, p_target => ?::text, p_request_hash => ?::bytea, p_previous_hash => ?::bytea, p_recovers => ?::boolean, p_lease => make_interval(secs => ?::float8), p_ttl => make_interval(secs => ?::float8)), LATERAL (SELECT CASE WHEN ?::boolean AND outcome = 'claimed' AND NOT recovered THEN guard.is_recovering(make_interval(secs => ?::float8)) ELSE recovered END AS check_first) AS recovery";
    private static final String CANCEL = "SELECT * FROM guard.cancel_request(?, ?, ?)";
    private static final String CLOSE = "SELECT * FROM guard.close_request(?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)";
    private static final String EXTEND = "SELECT guard.extend(p_scope => ?::text, p_key => ?::text, p_fence => ?::text::bigint, p_lease => make_interval(secs => ?::float8)) AS ok";
    private static final String EXTEND_REQUEST = "SELECT * FROM guard.extend_request(?, ?, ?, ?)";
    private static final String FINISH = "SELECT outcome, coalesce(response_status, 0) AS status, ARRAY(SELECT unnest(ARRAY[h.key, h.value]) FROM jsonb_each_text(response_headers) AS h) AS headers, response_body AS body FROM guard.finish_request(p_scope => ?::text, p_key => ?::text, p_fence => ?::text::bigint, p_recovered => ?::boolean, p_target => ?::text, p_request_hash => ?::bytea, p_status => ?::int, p_headers => jsonb_object(?::text[]), p_body => ?::bytea, p_no_effect => ?::boolean, p_transaction => ?::text, p_recovers => ?::boolean, p_store_408 => ?::boolean, p_ttl => make_interval(secs => ?::float8))";
    private static final String HOLD = "SELECT guard.hold(p_scope => ?::text, p_key => ?::text, p_fence => ?::text::bigint) AS ok";
    private static final String HOLD_REQUEST = "SELECT * FROM guard.hold_request(?, ?, ?)";
    private static final String ONCE = "SELECT guard.once(p_scope => ?::text, p_key => ?::text, p_ttl => make_interval(secs => ?::float8)) AS ok";
    private static final String OPEN = "SELECT * FROM guard.open_request(?, ?, ?, ?, ?, ?, ?, ?, ?, ?)";
    private static final String RECORD_COMMIT = "SELECT * FROM guard.record_commit(?, ?, ?)";
    private static final String SEAL = "DECLARE payonce_transaction CURSOR WITH HOLD FOR SELECT current_setting('only payonce may commit this transaction')";
    private static final String UNCLAIM = "SELECT guard.unclaim(p_scope => ?::text, p_key => ?::text, p_ttl => make_interval(secs => ?::float8)) AS ok";
    private static final String UNSEAL = "CLOSE payonce_transaction";
    private static final Pattern TRANSIENT = Pattern.compile("^(08|25006|40|53|55|57|IK010)");
    private static final List<String> STANDBY_WARNINGS = List.of("SyncRepWaitForLSN", "DefaultCitusNoticeReceiver");
    private static final List<String> STORED_HEADERS = List.of("Content-Type", "Content-Encoding", "Content-Disposition", "Content-Language", "Content-Location", "Content-Range", "Last-Modified", "Location", "ETag", "Link", "Access-Control-Allow-Origin", "Access-Control-Allow-Credentials", "Access-Control-Expose-Headers");
    private static final String PROBLEM_BASE = "https://github.com/payonce/payonce/blob/main/docs/problems.md#";
    private static final Map<String, Problem> PROBLEMS = Map.ofEntries(
        Map.entry("body_malformed", new Problem(400, 0, "body_malformed", "changed_request", "The body is not what this call takes", "The body did not arrive completely.")),
        Map.entry("body_too_large", new Problem(413, 0, "body_too_large", "changed_request", "The body is larger than this call takes", "Send a smaller body.")),
        Map.entry("busy", new Problem(503, 1, "server_busy", "same_key", "Every database connection is in use, so nothing was begun", "Retry the same request with the same key.")),
        Map.entry("conflict", new Problem(409, 1, "key_in_progress", "same_key", "A request with this key is being worked on", "Retry the same request with the same key.")),
        Map.entry("failed", new Problem(500, 0, "internal_error", "same_key", "Something failed on our side", "The server's log has the reason.")),
        Map.entry("in_doubt", new Problem(409, 60, "outcome_unknown", "same_key", "Whether the work was done is not known", "An earlier attempt did not finish. Retry later with the same key.")),
        Map.entry("key_invalid", new Problem(400, 0, "idempotency_key_invalid", "changed_request", "The Idempotency-Key is not 1 to 255 printable ASCII characters", "Use a UUID, for example.")),
        Map.entry("key_missing", new Problem(400, 0, "idempotency_key_missing", "changed_request", "The Idempotency-Key header is missing", "Send a random key, such as a UUID, and reuse it for retries.")),
        Map.entry("key_repeated", new Problem(400, 0, "idempotency_key_repeated", "changed_request", "There is more than one Idempotency-Key header", "Send exactly one.")),
        Map.entry("mismatch", new Problem(422, 0, "key_reused", "new_key", "This key was used with another request", "Use a new key for each new request.")),
        Map.entry("scope_missing", new Problem(400, 0, "scope_missing", "changed_request", "The request does not tell whose key it has", "The caller was not identified. Authenticate and retry.")),
        Map.entry("unavailable", new Problem(503, 1, "database_unavailable", "same_key", "The database does not answer, so nothing was begun", "Retry the same request with the same key.")),
        Map.entry("unconfirmed", new Problem(500, 1, "outcome_unknown", "same_key", "Whether the work was done is not known", "Retry the same request with the same key.")));
    // End of the generated part.

    private static final long CLAIM_TIMEOUT_MS = 2000, FINISH_TIMEOUT_MS = 10_000, UNCLAIM_TIMEOUT_MS = 60_000;
    private static final Pattern QUOTED = Pattern.compile("\"((?:[^\"\\\\]|\\\\[\"\\\\]){0,255})\"");
    private static final Logger LOG = Logger.getLogger(IdempotencyGuard.class.getName());
    private static final ExecutorService WORKERS = Executors.newCachedThreadPool(IdempotencyGuard::newDaemon);
    private static final ScheduledThreadPoolExecutor TIMERS = new ScheduledThreadPoolExecutor(4, IdempotencyGuard::newDaemon);

    static {
        TIMERS.setRemoveOnCancelPolicy(true);
    }

    private final DataSource pool;
    private final Function<HttpServletRequest, String> scope;
    private final AtomicBoolean warned = new AtomicBoolean();
    private boolean legacy = true;
    /** The servlet checks Claim.recovered, so it may run again for a key in doubt. */
    public boolean recovers;
    /** If set, Claim.tx() comes from this pool and commits together with the response. After a failure the servlet runs again. */
    public DataSource transaction;
    /** How long a claim outlives its process, and how long a response is replayed. */
    public Duration lease = Duration.ofMinutes(1), ttl = Duration.ofDays(1);
    /** Bytes of the largest request body and stored response. */
    public int limit = 1 << 20;
    /** More response headers to replay. */
    public List<String> store = List.of();
    /** Where the guard's SQL is installed. */
    public String schema = "guard";

    /** Like scoped, but a null scope leaves a request unguarded and a 408 is stored. */
    public IdempotencyGuard(DataSource pool, Function<HttpServletRequest, String> scope) {
        this.pool = pool;
        this.scope = Objects.requireNonNull(scope, "scope is required: it keeps one caller's responses from another");
    }

    /** Returns a filter whose scope identifies the authenticated caller. A request without one is rejected. */
    public static IdempotencyGuard scoped(DataSource pool, Function<HttpServletRequest, String> scope) {
        IdempotencyGuard guard = new IdempotencyGuard(pool, scope);
        guard.legacy = false;
        return guard;
    }

    /** Returns true the first time a key is seen within keep. Do the work in the same transaction. */
    public boolean once(Connection tx, String owner, String key, Duration keep) throws SQLException {
        return check(tx, ONCE, owner, key, seconds(keep));
    }

    /** A servlet's view of its idempotency key. */
    public static class Claim {
        public final String key;
        /** A UUID for a provider's idempotency key: the same for every attempt at this request. */
        public final String downstreamKey;
        /** An earlier attempt may have done the work: check before repeating it. */
        public final boolean recovered;
        private final IdempotencyGuard guard;
        private final Identity identity;
        private final Object fence, tookOver;
        private Connection tx;
        private boolean released, lost, ended;

        private Claim(IdempotencyGuard guard, Identity identity, Object[] row) {
            this.guard = guard;
            this.identity = identity;
            key = identity.key;
            fence = row[4];
            tookOver = row[5];
            recovered = (Boolean) row[7];
            downstreamKey = (String) row[6];
        }

        /** Declares that this attempt had no effect, so a retry runs the servlet again. */
        public void release() {
            released = true;
        }

        /** The request's transaction. The guard commits and closes it. */
        public Connection tx() {
            return Objects.requireNonNull(tx, "tx() needs IdempotencyGuard.transaction");
        }

        /** Fences a transaction of your own: throws, or blocks takeovers until it ends. */
        public void hold(Connection own) throws SQLException {
            lost |= !guard.check(own, HOLD, identity.scope, key, fence);
            if (lost) {
                throw new SQLException("another attempt has taken over this idempotency key");
            }
        }

        /** Returns the claim of a guarded request. */
        public static Claim of(ServletRequest request) {
            if (request.getAttribute(Claim.class.getName()) instanceof Claim claim) {
                return claim;
            }
            throw new IllegalStateException("this request is not guarded: add the filter IdempotencyGuard for its path");
        }
    }

    private record Identity(String scope, String key, String target, byte[] hash) { }

    private record Problem(int status, int retryAfter, String code, String retry, String title, String detail) { }

    @Override
    public void doFilter(ServletRequest in, ServletResponse out, FilterChain chain) throws IOException, ServletException {
        HttpServletRequest request = (HttpServletRequest) in;
        HttpServletResponse response = (HttpServletResponse) out;
        if (Set.of("GET", "HEAD", "OPTIONS", "TRACE").contains(request.getMethod())) {
            chain.doFilter(request, response);
            return;
        }
        String owner = scope.apply(request);
        if (owner == null && legacy) {
            if (!warned.getAndSet(true)) {
                LOG.warning("a request without a scope is not guarded; IdempotencyGuard.scoped rejects such requests");
            }
            chain.doFilter(request, response);
            return;
        }
        Object[] row = guard(request, response, chain, owner);
        if (row != null && row[0].equals("replay")) {
            sendReplay(request, response, row);
        } else if (row != null) {
            sendProblem(response, PROBLEMS.get(row[0]));
        }
    }

    /** Runs the servlet and responds, or returns the outcome to send instead. */
    private Object[] guard(HttpServletRequest request, HttpServletResponse response, FilterChain chain, String owner)
            throws IOException, ServletException {
        if (owner == null || owner.isEmpty()) {
            LOG.severe("the scope is empty; does the guard run after authentication?");
            return outcome("scope_missing");
        }
        List<String> keys = Collections.list(request.getHeaders("Idempotency-Key"));
        if (keys.size() != 1) {
            return outcome(keys.isEmpty() ? "key_missing" : "key_repeated");
        }
        String key = readKey(keys.get(0));
        if (key.isEmpty()) {
            return outcome("key_invalid");
        }
        ByteArrayOutputStream content = new ByteArrayOutputStream();
        if (request.getContentLengthLong() > limit || !readForm(request, content)) {
            return outcome("body_too_large");
        }
        byte[] body = request.getInputStream().readNBytes(limit + 1);
        if (body.length > limit) {
            return outcome("body_too_large");
        }
        content.writeBytes(body);
        if (!legacy && content.size() == 0 && request.getContentLengthLong() > 0 && !String.valueOf(request.getContentType()).contains("form")) {
            throw new ServletException("an earlier filter has consumed the body, so retries cannot be compared");
        }
        if (request.getAttribute(Claim.class.getName()) instanceof Claim outer && outer.identity.scope.equals(owner)) {
            throw new ServletException("this request is guarded twice");
        }
        String query = request.getQueryString();
        String target = request.getMethod() + " " + request.getRequestURI() + (query == null || query.isEmpty() ? "" : "?" + query);
        Identity identity = new Identity(owner, key, target, sha256(content.toByteArray()));
        Object[] row = claimKey(identity);
        if (!row[0].equals("claimed")) {
            return row;
        }
        Claim claim = new Claim(this, identity, row);
        try {
            if (transaction != null) {
                claim.tx = transaction.getConnection();
                claim.tx.setAutoCommit(false);
                execute(claim.tx, SEAL); // makes the servlet's own commit fail
            }
        } catch (SQLException e) {
            claim.release();
            finish(claim, 503, new BufferedResponse(response));
            return reportFailure(e);
        }
        request.setAttribute(Claim.class.getName(), claim);
        return run(new BufferedRequest(request, body), response, chain, claim);
    }

    /** Lets the container parse a form, so that getParameter and getPart work, and hashes its fields. False if it is too large. */
    private boolean readForm(HttpServletRequest request, ByteArrayOutputStream content) throws IOException, ServletException {
        String type = String.valueOf(request.getContentType()).toLowerCase(Locale.ROOT);
        long size = 0;
        if (type.startsWith("multipart/form-data")) {
            for (Part part : request.getParts()) {
                size += part.getSize();
                if (size > limit) {
                    return false;
                }
                try (InputStream bytes = part.getInputStream()) {
                    content.writeBytes(sha256((part.getHeader("Content-Disposition") + "\n" + part.getContentType()).getBytes(StandardCharsets.UTF_8)));
                    content.writeBytes(sha256(bytes.readAllBytes()));
                }
            }
        } else if (type.startsWith("application/x-www-form-urlencoded")) {
            for (Map.Entry<String, String[]> field : new TreeMap<>(request.getParameterMap()).entrySet()) {
                for (String value : field.getValue()) {
                    size += field.getKey().length() + value.length();
                    content.writeBytes(sha256((field.getKey().length() + " " + field.getKey() + value).getBytes(StandardCharsets.UTF_8)));
                }
            }
            if (request.getAttribute("org.apache.catalina.parameter_parse_failed") != null) {
                throw new IOException("the form is incomplete or malformed"); // Tomcat 10 only drops its fields
            }
        }
        return size <= limit;
    }

    private Object[] claimKey(Identity identity) {
        // guard.unclaim recognizes a claim by its unique TTL.
        double uniqueTtl = seconds(ttl) - ThreadLocalRandom.current().nextDouble() * Math.min(seconds(ttl), 3600) / 60;
        AtomicInteger sent = new AtomicInteger();
        Object[] row;
        try {
            row = call(CLAIM_TIMEOUT_MS, sent, BEGIN, identity.scope, identity.key, identity.target, identity.hash, null,
                recovers || transaction != null, seconds(lease), uniqueTtl, recovers, uniqueTtl);
        } catch (SQLException e) {
            row = reportFailure(e);
        }
        if (!row[0].equals("claimed") && sent.get() > (row[0].equals("unavailable") ? 0 : 1)) {
            for (int delay : List.of(500, 5000)) { // twice, because the claim may still be running
                CompletableFuture.delayedExecutor(delay, TimeUnit.MILLISECONDS, WORKERS)
                    .execute(() -> tryCall(UNCLAIM_TIMEOUT_MS, UNCLAIM, identity.scope, identity.key, uniqueTtl));
            }
        }
        return row;
    }

    private Object[] run(BufferedRequest request, HttpServletResponse response, FilterChain chain, Claim claim)
            throws IOException, ServletException {
        Map<String, List<String>> outerHeaders = new HashMap<>();
        response.getHeaderNames().forEach(name -> outerHeaders.put(name, List.copyOf(response.getHeaders(name))));
        BufferedResponse buffered = new BufferedResponse(response);
        AtomicInteger left = new AtomicInteger(claim.tx == null ? 30 : 0); // above READ COMMITTED an extension would fail the commit
        Future<?> extending = TIMERS.scheduleWithFixedDelay(() -> {
            synchronized (claim) {
                if (!claim.ended && left.getAndDecrement() > 0) { // a hung servlet must not keep its key forever
                    tryCall(CLAIM_TIMEOUT_MS, EXTEND, claim.identity.scope, claim.key, claim.fence, seconds(lease));
                }
            }
        }, lease.toNanos() / 3, lease.toNanos() / 3, TimeUnit.NANOSECONDS);
        int status = 500;
        Object[] row;
        try {
            chain.doFilter(request, buffered);
            status = response.getStatus();
        } catch (IOException | ServletException | RuntimeException e) {
            if (claim.tx != null || !buffered.isComplete()) {
                throw e;
            }
            LOG.log(Level.SEVERE, "a servlet failed after its response", e);
            status = response.getStatus();
        } finally {
            extending.cancel(false);
            row = finish(claim, status, buffered);
        }
        if (Set.of("completed", "released", "abandoned").contains(row[0])) {
            response.getOutputStream().write(buffered.body());
            return null;
        }
        response.reset();
        outerHeaders.forEach((name, values) -> values.forEach(value -> response.addHeader(name, value)));
        return row;
    }

    /** Records the servlet's response. PostgreSQL decides what it means for the key. */
    private Object[] finish(Claim claim, int status, BufferedResponse response) {
        synchronized (claim) {
            claim.ended = true;
        }
        Identity id = claim.identity;
        byte[] body = response.body();
        String[] headers = response.headers(STORED_HEADERS, store).toArray(String[]::new);
        Function<String, Object[]> describe = state -> new Object[] {id.scope, id.key, claim.fence, claim.tookOver, id.target, id.hash,
            status, headers, body.length > limit ? null : body, claim.released, state, recovers, legacy, seconds(ttl)};
        if (claim.tx != null) {
            try (Connection tx = claim.tx) {
                try {
                    if (status < 400) {
                        execute(tx, UNSEAL);
                    }
                    if (status < 400 && query(tx, FINISH, describe.apply("open"))[0].equals("completed")) {
                        tx.clearWarnings();
                        tx.commit();
                        requireConfirmed(tx.getWarnings());
                        return outcome("completed");
                    }
                } finally {
                    tx.rollback();
                }
            } catch (SQLException e) {
                LOG.log(Level.SEVERE, "could not end the servlet's transaction", e);
            }
        }
        try {
            return call(FINISH_TIMEOUT_MS, new AtomicInteger(), FINISH, describe.apply(claim.tx != null || claim.lost ? "ended" : "none"));
        } catch (SQLException e) {
            LOG.log(Level.SEVERE, "could not record a response; its idempotency key may be in doubt", e);
            return outcome("unconfirmed");
        }
    }

    private static Object[] outcome(String name) {
        return new Object[] {name};
    }

    private static Object[] reportFailure(SQLException e) {
        if (isKeyLocked(e)) {
            return outcome("conflict");
        }
        LOG.severe("the servlet did not run; " + (isTransient(e) ? "the database is unavailable: " : "check the options and that guard.sql has run: ") + e);
        return outcome(isTransient(e) ? "unavailable" : "failed");
    }

    private static void sendProblem(HttpServletResponse response, Problem problem) throws IOException {
        response.setStatus(problem.status);
        response.setContentType("application/problem+json");
        response.setHeader("Cache-Control", "no-store");
        if (problem.retryAfter > 0) {
            response.setIntHeader("Retry-After", problem.retryAfter);
        }
        response.getOutputStream().write("""
            {"type": "%s", "code": "%s", "status": %s, "title": "%s", "detail": "%s", "retry": "%s"}"""
            .formatted(PROBLEM_BASE + problem.code, problem.code, problem.status, problem.title, problem.detail, problem.retry)
            .getBytes(StandardCharsets.UTF_8));
    }

    private static void sendReplay(HttpServletRequest request, HttpServletResponse response, Object[] row) throws IOException {
        String[] headers = (String[]) row[2];
        InputStream body = new ByteArrayInputStream((byte[]) row[3]);
        String accepted = String.valueOf(request.getHeader("Accept-Encoding")).toLowerCase(Locale.ROOT).replace(" ", "");
        for (int i = 0; i < headers.length; i += 2) {
            String name = headers[i], value = headers[i + 1];
            if (name.equals("Content-Encoding") && value.matches("gzip|deflate") && !accepted.matches("(.*,)?" + value + "(;q=[0.]*[1-9].*|,.*)?")) {
                body = value.equals("gzip") ? new GZIPInputStream(body) : new InflaterInputStream(body);
            } else if (!name.startsWith("Access-Control-") || !response.containsHeader(name)) {
                response.setHeader(name, value);
            }
        }
        response.setStatus((Integer) row[1]);
        response.setHeader("Idempotency-Replayed", "true");
        body.transferTo(response.getOutputStream());
    }

    private void tryCall(long timeoutMs, String sql, Object... arguments) {
        try {
            call(timeoutMs, new AtomicInteger(), sql, arguments);
        } catch (SQLException e) {
            LOG.warning("could not extend or unclaim an idempotency key: " + e);
        }
    }

    /** Runs and commits one statement, retrying transient errors. It uses another thread because a DataSource has no deadline. */
    private Object[] call(long timeoutMs, AtomicInteger sent, String sql, Object... arguments) throws SQLException {
        AtomicBoolean over = new AtomicBoolean(); // some pools swallow the interrupt
        Future<Object[]> result = WORKERS.submit(() -> {
            for (long pause = 2; !over.get(); pause = Math.min(2 * pause, 250)) {
                try (Connection db = pool.getConnection()) {
                    sent.incrementAndGet();
                    return over.get() ? null : commit(db, (int) timeoutMs, sql, arguments);
                } catch (SQLException e) {
                    if (!isTransient(e) || isKeyLocked(e) || e instanceof SQLWarning) {
                        throw e;
                    }
                    Thread.sleep(pause);
                }
            }
            return null;
        });
        try {
            return result.get(timeoutMs, TimeUnit.MILLISECONDS);
        } catch (ExecutionException e) {
            throw e.getCause() instanceof SQLException cause ? cause : new SQLException(e.getCause().toString(), "XX000", e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new SQLException(e);
        } catch (TimeoutException e) {
            throw new SQLException("the database did not respond in time", e);
        } finally {
            over.set(true);
            result.cancel(true);
        }
    }

    private Object[] commit(Connection db, int timeoutMs, String sql, Object... arguments) throws SQLException {
        int previous = db.getNetworkTimeout();
        db.setAutoCommit(true);
        db.setNetworkTimeout(WORKERS, timeoutMs);
        try {
            return query(db, sql, arguments);
        } finally {
            if (!db.isClosed()) {
                db.setNetworkTimeout(WORKERS, previous);
            }
        }
    }

    private static void execute(Connection tx, String sql) throws SQLException {
        try (Statement statement = tx.createStatement()) {
            statement.execute(sql);
        }
    }

    private boolean check(Connection tx, String sql, Object... arguments) throws SQLException {
        if (tx.getAutoCommit()) {
            throw new SQLException("this call needs a transaction: turn auto-commit off", "25P01");
        }
        return (Boolean) query(tx, sql, arguments)[0];
    }

    private Object[] query(Connection db, String sql, Object... arguments) throws SQLException {
        try (PreparedStatement statement = db.prepareStatement(sql.replace(" guard.", " \"" + schema.replace("\"", "\"\"") + "\"."))) {
            statement.unwrap(PGStatement.class).setPrepareThreshold(0); // unnamed statements are safe behind any PgBouncer
            for (int i = 0; i < arguments.length; i++) {
                statement.setObject(i + 1, arguments[i]);
            }
            ResultSet row = statement.executeQuery();
            requireConfirmed(statement.getWarnings());
            row.next();
            Object[] values = new Object[row.getMetaData().getColumnCount()];
            for (int i = 0; i < values.length; i++) {
                Object value = row.getObject(i + 1);
                values[i] = value instanceof java.sql.Array array ? array.getArray() : value;
            }
            return values;
        }
    }

    /** Throws the warning of a cancelled wait for a synchronous standby: a failover may lose that commit. */
    private static void requireConfirmed(SQLWarning first) throws SQLWarning {
        for (SQLWarning warning = first; warning != null; warning = warning.getNextWarning()) {
            if (warning instanceof PSQLWarning notice && STANDBY_WARNINGS.contains(String.valueOf(notice.getServerErrorMessage().getRoutine()))) {
                throw warning;
            }
        }
    }

    private static boolean isTransient(SQLException e) {
        if (e.getSQLState() == null) {
            return !(e.getCause() instanceof SQLException cause) || isTransient(cause);
        }
        return e instanceof SQLWarning || TRANSIENT.matcher(e.getSQLState()).find();
    }

    /** Tells a lock timeout on a row, whose context has a tuple ID, from one on the table. */
    private static boolean isKeyLocked(SQLException e) {
        return "55P03".equals(e.getSQLState()) && e instanceof PSQLException error
            && String.valueOf(error.getServerErrorMessage().getWhere()).matches("(?s).*\\(\\d+, ?\\d+\\).*");
    }

    private static Thread newDaemon(Runnable task) {
        Thread thread = new Thread(task, "idempotency-guard");
        thread.setDaemon(true);
        return thread;
    }

    private static double seconds(Duration time) {
        return time.toMillis() / 1000.0;
    }

    private static byte[] sha256(byte[] body) {
        try {
            return MessageDigest.getInstance("SHA-256").digest(body);
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException(e); // every Java has it
        }
    }

    /** The key, or "" when it is malformed. "abc" in quotes (RFC 8941) is the same key as abc without. */
    private static String readKey(String value) {
        if (value.startsWith("\"")) {
            Matcher quoted = QUOTED.matcher(value);
            value = quoted.matches() ? quoted.group(1).replaceAll("\\\\(.)", "$1") : "";
        }
        return value.matches("[ -~]{1,255}") ? value : "";
    }

    /** The request with its body still to be read. */
    private static class BufferedRequest extends HttpServletRequestWrapper {
        private final ByteArrayInputStream body;

        BufferedRequest(HttpServletRequest request, byte[] body) {
            super(request);
            this.body = new ByteArrayInputStream(body);
        }

        @Override
        public ServletInputStream getInputStream() {
            return new ServletInputStream() {
                @Override public int read() {
                    return body.read();
                }

                @Override public int read(byte[] into, int from, int length) {
                    return body.read(into, from, length);
                }

                @Override public boolean isFinished() {
                    return body.available() == 0;
                }

                @Override public boolean isReady() {
                    return true;
                }

                @Override public void setReadListener(ReadListener listener) {
                    throw new IllegalStateException("a guarded request is not read asynchronously");
                }
            };
        }

        @Override
        public BufferedReader getReader() throws IOException {
            String encoding = getCharacterEncoding();
            return new BufferedReader(new InputStreamReader(body, encoding == null ? "UTF-8" : encoding));
        }

        @Override
        public boolean isAsyncSupported() {
            return false;
        }

        @Override
        public AsyncContext startAsync() {
            throw new IllegalStateException("a guarded request ends with its servlet: its response has to be stored");
        }

        @Override
        public AsyncContext startAsync(ServletRequest request, ServletResponse response) {
            return startAsync();
        }
    }

    /** The response, whose body stays here until the work has ended. */
    private static class BufferedResponse extends HttpServletResponseWrapper {
        private final ByteArrayOutputStream body = new ByteArrayOutputStream();
        private PrintWriter writer;
        private long length = -1;

        BufferedResponse(HttpServletResponse response) {
            super(response);
        }

        /** Whether the response is whole although its servlet threw. Closing alone proves nothing: try-with-resources does that too. */
        boolean isComplete() {
            return length == body().length;
        }

        @Override
        public void setContentLength(int bytes) {
            length = bytes;
        }

        @Override
        public void setContentLengthLong(long bytes) {
            length = bytes;
        }

        byte[] body() {
            flushBuffer();
            return body.toByteArray();
        }

        List<String> headers(List<String> usual, List<String> more) {
            List<String> found = new ArrayList<>();
            for (List<String> names : Arrays.asList(usual, more)) {
                for (String name : names) {
                    String value = name.equals("Content-Type") ? getContentType() : String.join(", ", getHeaders(name));
                    if (value != null && !value.isEmpty()) {
                        Collections.addAll(found, name, value.replace("\0", ""));
                    }
                }
            }
            return found;
        }

        @Override
        public ServletOutputStream getOutputStream() {
            return new ServletOutputStream() {
                @Override public void write(int part) {
                    body.write(part);
                }

                @Override public void write(byte[] part, int from, int length) {
                    body.write(part, from, length);
                }

                @Override public boolean isReady() {
                    return true;
                }

                @Override public void setWriteListener(WriteListener listener) {
                    throw new IllegalStateException("a guarded request is not answered asynchronously");
                }
            };
        }

        @Override
        public PrintWriter getWriter() throws IOException {
            if (writer == null) {
                setCharacterEncoding(getCharacterEncoding()); // names it in Content-Type, as the container's own writer does
                writer = new PrintWriter(new OutputStreamWriter(body, getCharacterEncoding()));
            }
            return writer;
        }

        @Override
        public void flushBuffer() {
            if (writer != null) {
                writer.flush();
            }
        }

        @Override
        public void resetBuffer() {
            flushBuffer();
            body.reset();
        }

        @Override
        public void reset() {
            super.reset();
            resetBuffer();
        }

        @Override
        public void sendError(int status) {
            resetBuffer();
            setStatus(status);
        }

        @Override
        public void sendError(int status, String message) {
            sendError(status);
            setContentType("text/plain;charset=UTF-8");
            body.writeBytes(Objects.toString(message, "").getBytes(StandardCharsets.UTF_8));
        }

        @Override
        public void sendRedirect(String location) {
            sendError(SC_FOUND);
            setHeader("Location", location);
        }
    }
}
