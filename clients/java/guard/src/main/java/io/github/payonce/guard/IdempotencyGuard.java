package io.github.payonce.guard;

import jakarta.servlet.Filter;
import jakarta.servlet.FilterChain;
import jakarta.servlet.FilterConfig;
import jakarta.servlet.ServletException;
import jakarta.servlet.ServletRequest;
import jakarta.servlet.ServletResponse;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import javax.sql.DataSource;

/**
 * Runs a servlet once per idempotency key: a jakarta.servlet 6 filter. Add it after authentication and authorization.
 *
 * <pre>context.addFilter("idempotency", IdempotencyGuard.scoped(pool, HttpServletRequest::getRemoteUser))</pre>
 *
 * Without {@link #transaction}, the application also needs the filter {@link StoreResponses}.
 * Reserve the pool for the guard. Manual: https://github.com/payonce/payonce/blob/main/clients/java/README.md
 */
public class IdempotencyGuard implements Filter {
    /** Set this if the servlet checks Claim.recovered. The servlet may then run again for a key in doubt. */
    public boolean recovers;
    /**
     * If set, the guard opens a transaction on this pool, gives it to the servlet as Claim.tx(), and commits it together with the response. After an
     * exception or a 5xx response, the transaction rolls back, and a retry runs the servlet again.
     */
    public DataSource transaction;
    /**
     * If true, the guard commits the claim on its own pool before it begins the servlet's transaction. That is slower, and rarely needed. This field
     * has no effect unless {@code transaction} is set.
     */
    public boolean durableClaim;
    /** How long a stalled or crashed attempt may keep its key. */
    public Duration lease = Duration.ofMinutes(1);
    /** How long a response is replayed. */
    public Duration ttl = Duration.ofDays(1);
    /** The maximum size, in bytes, of a request body and of a stored response. */
    public int limit = 1 << 20;
    /** Additional response headers to store and replay. */
    public List<String> store = List.of();
    /** Where the guard's SQL is installed. */
    public String schema = "guard";
    /**
     * If set, this function supplies the key instead of the Idempotency-Key header. It returns null for a request without a key, and may read the
     * body.
     */
    public Function<HttpServletRequest, String> key;
    /**
     * If set, returns what the key is for, as a Map or a record of at most 2 kB. It may read the body. Unless the first
     * attempt succeeds or calls Claim.release, the key is kept until a {@link Reconciler} settles it.
     */
    public Function<HttpServletRequest, ?> note;
    /** A request without a key runs unguarded instead of being rejected. */
    public boolean optional;
    /** If set, decides whether a response counts as a success, a failure, no effect or unknown. By default, the HTTP status decides. */
    public Classifier classify;
    /** What a retry must repeat, besides the method, the path and the query. */
    public Fingerprint fingerprint = Fingerprint.RAW;
    /** The timeout for connecting and claiming a key. Raise it for a database that is suspended when idle. */
    public Duration claimTimeout = Guard.CLAIM_TIMEOUT;
    /** How long a duplicate waits for the request that is running, before it gets 409. */
    public Duration waitFor = Duration.ZERO;
    /** The maximum number of duplicates that may wait at the same time. Each blocks a server thread, so keep this far below the number of threads. */
    public int maxWaiters = Waiting.MAX_HOLDING_WAITERS;
    /** Whether a browser's page navigation gets the guard's own errors as a short HTML page instead of JSON. */
    public boolean htmlRefusals = true;

    private final DataSource pool;
    private final Function<HttpServletRequest, ?> scope;
    private final AtomicBoolean warnedOfUnused = new AtomicBoolean();
    private final AtomicInteger waiters = new AtomicInteger();

    /** Creates the same filter as {@link #scoped}. */
    public IdempotencyGuard(DataSource pool, Function<HttpServletRequest, ?> scope) {
        this.pool = pool;
        this.scope = Objects.requireNonNull(scope, "scope is required: it keeps one caller's responses from another");
    }

    /**
     * Returns a filter whose scope identifies the authenticated caller: a string, a number, a UUID, or a list of these,
     * such as a tenant and a user. A request without a scope, or with a missing part, is rejected.
     */
    public static IdempotencyGuard scoped(DataSource pool, Function<HttpServletRequest, ?> scope) {
        return new IdempotencyGuard(pool, scope);
    }

    /** Returns true the first time a key is seen within three years. It protects only writes in {@code tx}. */
    public boolean once(Connection tx, String owner, String id) throws SQLException {
        return once(tx, owner, id, Guard.EVENT_TTL);
    }

    /**
     * Returns true the first time a key is seen, and remembers the key for the duration {@code keep}. It protects only writes in the transaction
     * {@code tx}. For other work, use {@link Jobs#run}.
     */
    public boolean once(Connection tx, String owner, String id, Duration keep) throws SQLException {
        return new Guard(pool, schema).once(tx, owner, id, keep);
    }

    /**
     * Logs an error if the guard's SQL is missing or too old. The check runs only if the application has supplied its own DataSource, in the field
     * {@link #transaction}. Without one, the check would have to use the guard's own pool, which should open no connection at startup.
     */
    @Override
    public void init(FilterConfig config) throws ServletException {
        if (transaction != null && !GuardTesting.isStandInActive()) {
            GuardSql.checkAtStartup(transaction, schema);
        }
    }

    @Override
    public void doFilter(ServletRequest in, ServletResponse out, FilterChain chain) throws IOException, ServletException {
        HttpServletRequest request = (HttpServletRequest) in;
        if (Exchange.isSafe(request)) {
            chain.doFilter(in, out);
            return;
        }
        Object owner = GuardTesting.isStandInActive() ? GuardTesting.checkScope(() -> Values.formatScope(scope.apply(request))) : scope.apply(request);
        Route route = new Route(recovers, optional, lease, ttl, limit, store, classify, durableClaim);
        Guard guard = new Guard(pool, schema, claimTimeout);
        Exchange exchange = new Exchange(route, request, (HttpServletResponse) out);
        exchange.allowWaiting(new Waiting(waitFor, waiters, maxWaiters));
        exchange.allowHtmlRefusals(htmlRefusals);
        exchange.attachNote(note == null ? null : () -> note.apply(exchange.request()));
        try {
            if (exchange.readBody() && open(exchange, guard, Values.formatScope(owner))) {
                chain.doFilter(exchange.request(), exchange.response());
            }
            exchange.respond();
        } catch (Throwable e) {
            if (!exchange.abortOrReplay(e)) {
                throw e;
            }
        }
    }

    private boolean open(Exchange exchange, Guard guard, String owner) {
        return exchange.open(guard, owner, key == null ? null : () -> key.apply(exchange.request()), fingerprint,
            transaction == null ? null : new JdbcTransaction(transaction, warnedOfUnused));
    }
}
