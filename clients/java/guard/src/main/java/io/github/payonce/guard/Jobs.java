package io.github.payonce.guard;

import java.time.Duration;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import javax.sql.DataSource;

/**
 * Runs a function once per key, and replays its result. It needs no servlet container. Create one instance, set its fields, and share it.
 * In Spring Boot, use GuardTemplate instead.
 *
 * <pre>jobs.run("payouts", payout.id(), payout, String.class, claim -&gt; bank.transfer(claim.downstreamKey, payout))</pre>
 */
public class Jobs {
    /** The pool on which jobs with the option {@code transaction} open their transaction. By default it is the guard's pool. */
    public DataSource transactionPool;
    /** Where the guard's SQL is installed. */
    public String schema = "guard";
    /** The timeout for connecting and claiming a key. Raise it for a database that is suspended when idle. */
    public Duration claimTimeout = Guard.CLAIM_TIMEOUT;
    /** Encodes and decodes results. By default, Jackson does that if the application has it. */
    public Json json;
    /** The maximum number of calls that may wait at the same time. Further duplicates throw {@link InProgressException} without waiting. */
    public int maxWaiters = Waiting.MAX_FREE_WAITERS;

    private final DataSource pool;
    private final AtomicInteger waiters = new AtomicInteger();
    private final AtomicBoolean warnedOfUnused = new AtomicBoolean();

    /**
     * The pool must be reserved for the guard, which needs a free connection to extend the lease while a job runs. In a test that uses {@link
     * GuardTesting#startStandIn}, the pool may be null.
     */
    public Jobs(DataSource pool) {
        this.pool = pool;
        transactionPool = pool;
    }

    /** Runs a job with the default options. */
    public <T, E extends Exception> RunResult<T> run(Object scope, String key, Object arguments, Class<T> type, Job<T, E> job) throws E {
        return run(scope, key, arguments, type, RunOptions.defaults(), job);
    }

    /**
     * Runs a job in this thread, or returns the result that an earlier call has stored.
     *
     * @param scope the owner of the key: a string, a number, a UUID, or a list of these
     * @param key 1 to 255 characters that name the work, such as a payout's ID
     * @param arguments the job's input, which must be the same in every call with this key: a record, a Map, a List, a simple value or null
     * @param type the class of the result, or Void.class
     * @throws RunException if there is no result; its subclass says whether to retry, acknowledge or alert
     * @throws IllegalArgumentException for bad input, before anything is claimed
     */
    public <T, E extends Exception> RunResult<T> run(Object scope, String key, Object arguments, Class<T> type, RunOptions options, Job<T, E> job)
            throws E {
        Values.require(type != null && options != null && job != null, "run needs the class of the result, options and a job");
        JobCall<T> call = new JobCall<>(scope, key, arguments, type, options, json == null ? Jackson.DEFAULT : json);
        return call.run(prepare(options), job);
    }

    /** Chooses the database and the transaction of one call. An adapter overrides this. */
    protected Setup prepare(RunOptions options) {
        Values.require(GuardTesting.isStandInActive() || pool != null && (transactionPool != null || !options.hasTransaction()),
            "only the stand-in runs jobs without a DataSource");
        Transaction transaction = options.hasTransaction() && transactionPool != null ? new JdbcTransaction(transactionPool, warnedOfUnused) : null;
        return new Setup(new Guard(pool, schema, claimTimeout), transaction, false, new Waiting(options.waitTime(), waiters, maxWaiters));
    }

    /**
     * What {@link #prepare} chooses for one call of {@code run}. The transaction is null if the job has none. If durableClaim is true, the call
     * behaves as if {@link RunOptions#durableClaim} were set.
     */
    public record Setup(Guard guard, Transaction transaction, boolean durableClaim, Waiting waiting) { }
}
