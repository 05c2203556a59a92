package io.github.payonce.guard;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.logging.Level;
import javax.sql.DataSource;

/**
 * Settles keys that have a note and whose first attempt did not succeed. The application asks its provider, and the
 * guard's SQL decides whether that answer still counts. In Spring Boot, get one from GuardTemplate.reconciler().
 */
public final class Reconciler {
    /** Where the guard's SQL is installed. */
    public String schema = "guard";
    /** Encodes the bodies of verdicts. By default, Jackson does that if the application has it. */
    public Json json;
    /** The most keys that one pass looks up. */
    public int limit = 1000;

    private final Supplier<Transaction> transactions;
    private final AtomicLong contradicted = new AtomicLong();

    /** Asks the provider about a key. It runs outside any transaction, and must never charge. */
    public interface LookUp<F> {
        F find(Doubt doubt) throws Exception;
    }

    /** Writes the application's rows while the key is locked. The reconciler commits them with the verdict. */
    public interface Settle<F> {
        Verdict decide(Connection tx, Doubt doubt, F found) throws Exception;
    }

    /** The keys of one pass. An unpaid verdict that came too early counts as unknown. */
    public record Counts(int paid, int unpaid, int unknown, int stale, int failed) { }

    /** Uses the application's pool. With the stand-in of {@link GuardTesting}, the pool may be null. */
    public Reconciler(DataSource pool) {
        this(() -> pool == null ? null : new JdbcTransaction(pool, new AtomicBoolean(true)));
    }

    private Reconciler(Supplier<Transaction> transactions) {
        this.transactions = transactions;
    }

    /** For adapters: returns a reconciler that works in a framework's transactions. They begin with a null claim. */
    public static Reconciler withTransactions(Supplier<Transaction> transactions) {
        return new Reconciler(transactions);
    }

    /**
     * Makes one pass over the due keys whose notes contain {@code match}. An exception for one key is logged and
     * counted, and the pass goes on. Schedule it about once a minute, on any number of servers.
     */
    public <F> Counts reconcile(Map<String, ?> match, LookUp<F> lookUp, Settle<F> settle) throws SQLException {
        Values.require(lookUp != null && settle != null && limit > 0, "reconcile needs two functions and a limit");
        String wanted = Arguments.formatNote(match);
        List<String> outcomes = new ArrayList<>();
        while (outcomes.size() < limit && !GuardTesting.isStandInActive() && !Thread.currentThread().isInterrupted()) {
            Row next = handOut(wanted);
            if (next.columns().isEmpty()) {
                break;
            }
            outcomes.add(reconcileKey(next, lookUp, settle));
        }
        Function<String, Integer> count = outcome -> Collections.frequency(outcomes, outcome);
        return new Counts(count.apply("paid"), count.apply("unpaid") + count.apply("closed"),
            count.apply("unknown") + count.apply("too_early"), count.apply("stale") + count.apply("other_schema"),
            count.apply("failed"));
    }

    /**
     * Returns how many unpaid verdicts, in all passes so far, have contradicted a stored success or a paid verdict.
     * If it grows, check the look-up's identifier.
     */
    public long countContradicted() {
        return contradicted.get();
    }

    /**
     * Records a charge that a verified webhook reports. {@code settle} runs even if the key needs no verdict, so it
     * must ignore a charge that it knows. Returns false if the verdict was UNKNOWN, and nothing was committed.
     */
    public <F> boolean confirmPaid(Object scope, String key, F charge, Settle<F> settle) throws Exception {
        String outcome = settleKey(Values.formatScope(scope), key, null, charge, settle);
        if (outcome.equals("other_schema")) {
            throw new SQLException(Contract.OTHER_SCHEMA_MESSAGE);
        }
        return outcome.equals("paid");
    }

    private Row handOut(String match) throws SQLException {
        Guard guard = new Guard(null, schema);
        Transaction transaction = newTransaction();
        Connection tx = transaction.begin(null);
        try {
            Row next = transaction.hasEarlierWork(tx) ? guard.query(tx, Contract.NEXT_DOUBT, match)
                : guard.beginReadCommitted(tx, Guard.CLOSE_TIMEOUT_MS, Contract.NEXT_DOUBT, match);
            transaction.commit();
            return next;
        } catch (SQLException e) {
            throw explainDenial(e);
        } finally {
            transaction.close();
        }
    }

    private <F> String reconcileKey(Row next, LookUp<F> lookUp, Settle<F> settle) {
        String scope = next.text("scope");
        String key = next.text("key");
        try {
            return settleKey(scope, key, next.text("ticket"), lookUp.find(Doubt.read(scope, key, next)), settle);
        } catch (Exception e) {
            if (e instanceof InterruptedException) {
                Thread.currentThread().interrupt();
            }
            String name = Values.describeKey(key, next.text("downstream_key"));
            Guard.LOG.log(Level.SEVERE, "could not reconcile " + name, e);
            return "failed";
        }
    }

    /** Returns the verdict's name if it has committed, and otherwise why it has not. */
    private <F> String settleKey(String scope, String key, String ticket, F found, Settle<F> settle) throws Exception {
        Transaction transaction = newTransaction();
        Connection tx = transaction == null ? null : transaction.begin(null);
        try {
            Row locked = call(tx, Contract.LOCK_DOUBT + "; " + Contract.SEAL, scope, key, new Guard.Text(ticket));
            if (!Set.of("locked", "no_note").contains(locked.outcome())) {
                return locked.outcome();
            }
            Doubt doubt = Doubt.read(scope, key, locked);
            Verdict verdict = Objects.requireNonNull(settle.decide(tx, doubt, found), "settle must return a Verdict");
            if (verdict.name.equals("unknown")) {
                return verdict.name;
            }
            Row settled = storeVerdict(tx, doubt, ticket, verdict);
            if (!Set.of("settled", "no_note").contains(settled.outcome())) {
                return settled.outcome();
            }
            if (transaction != null) {
                transaction.flush();
                transaction.commit();
            }
            String name = Values.describeKey(key, locked.text("downstream_key"));
            if ("contradicted".equals(settled.text("remark"))) {
                Guard.LOG.severe(Contract.CONTRADICTED_MESSAGE + ": " + name);
                contradicted.incrementAndGet();
            }
            if ("job_unpaid".equals(settled.text("remark"))) {
                Guard.LOG.warning(Contract.JOB_UNPAID_MESSAGE + ": " + name);
            }
            return verdict.name;
        } finally {
            if (transaction != null) {
                transaction.close();
            }
        }
    }

    private Row storeVerdict(Connection tx, Doubt doubt, String ticket, Verdict verdict) throws Exception {
        Values.require(verdict.status != null || doubt.isJob() || doubt.target().isEmpty(),
            "this key belongs to a route, so its verdict needs a status");
        return call(tx, Contract.UNSEAL + "; " + Contract.SETTLE_DOUBT, doubt.scope(), doubt.key(),
            new Guard.Text(ticket), verdict.name, Objects.requireNonNullElse(verdict.status, 200),
            new Arguments(null).format(verdict.headers), verdict.encodeBody(json == null ? Jackson.DEFAULT : json));
    }

    private Transaction newTransaction() {
        Transaction transaction = transactions.get();
        Values.require(transaction != null || GuardTesting.isStandInActive(), "reconciling needs a DataSource");
        return transaction;
    }

    /** The stand-in has no keys, so it gives the result that the SQL gives for an unknown key. */
    private Row call(Connection tx, String sql, Object... arguments) throws SQLException {
        if (GuardTesting.isStandInActive()) {
            return new Row(Map.of("outcome", "no_note", "target", "", "downstream_key", ""));
        }
        try {
            return new Guard(null, schema).query(tx, sql, arguments);
        } catch (SQLException e) {
            throw explainDenial(e);
        }
    }

    private SQLException explainDenial(SQLException error) {
        return !"42501".equals(error.getSQLState()) ? error : new SQLException("this role may not reconcile; as the "
            + "schema's owner, run: SELECT " + schema + ".grant_access('ROLE', 'reconciler')", "42501", error);
    }
}
