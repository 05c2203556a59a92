package io.github.payonce.guard;

import jakarta.servlet.ServletRequest;
import jakarta.servlet.http.HttpServletRequest;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Instant;
import java.util.Objects;
import java.util.UUID;

/** A handler's or a job's view of its idempotency key. */
public class Claim {
    /** The idempotency key, or null if it is optional and the request has none. */
    public final String key;
    /** A UUID to send to a provider as its idempotency key. It is the same for every attempt at this request. */
    public final String downstreamKey;
    /** True if an earlier attempt may have done the work. Check whether it did before you repeat the work. */
    public final boolean recovered;
    /** When the key was first claimed. A provider may forget an idempotency key a day after that. */
    public final Instant firstAttemptAt;
    /** The scope as it is stored. A webhook needs it, and the key, for {@link Reconciler#confirmPaid}. */
    public final String scope;

    final Attempt attempt;
    volatile Result declared;
    volatile boolean lost;
    private volatile boolean gaveConnection;

    Claim(Attempt attempt, String downstreamKey, boolean recovered, Instant firstAttemptAt) {
        this.firstAttemptAt = firstAttemptAt == null ? Instant.now() : firstAttemptAt;
        this.attempt = attempt;
        this.recovered = recovered;
        scope = Objects.requireNonNullElse(attempt.id.scope(), "stand-in");
        key = attempt.id.key();
        this.downstreamKey = key == null ? UUID.randomUUID().toString() : downstreamKey;
    }

    /**
     * For tests that run without the starter's argument resolver, as under MockMvc's standaloneSetup. Spring MVC then calls this constructor to fill
     * a Claim parameter.
     */
    private Claim() {
        this(new StandInAttempt(null, null, null), null, false, null);
        if (!GuardTesting.isStandInActive()) {
            throw new IllegalStateException("no guard provides this Claim; in a test, use @WithStandInClaim or GuardTesting.startStandIn()");
        }
    }

    /** Returns the claim of a guarded request. */
    public static Claim of(ServletRequest request) {
        if (request.getAttribute(Claim.class.getName()) instanceof Claim claim) {
            return claim;
        }
        if (GuardTesting.isStandInActive()) {
            Claim standIn = GuardTesting.newClaim(request instanceof HttpServletRequest http ? http.getHeader("Idempotency-Key") : null);
            request.setAttribute(Claim.class.getName(), standIn);
            return standIn;
        }
        throw new IllegalStateException("this request is not guarded: add the filter IdempotencyGuard for its path, or @Idempotent; "
            + "in a test, use GuardTesting.startStandIn()");
    }

    /**
     * Returns 20 capital letters and digits that identify one call to a provider, such as "charge" or "refund-2". They
     * are the same for every attempt. An existing call must keep its identifier, or a retry could pay twice.
     */
    public String reference(String step) {
        return Values.formatReference(downstreamKey, step);
    }

    /**
     * Declares that this attempt had no effect, so a retry runs the handler again. If {@link #abandon} was called earlier, this call is ignored.
     * The key can stay in doubt anyway, if the handler has already committed the route's transaction or the claim is {@code recovered}.
     */
    public void release() {
        if (declared == null) {
            declared = Result.NO_EFFECT;
        }
    }

    /** Declares that the result is unknown. The transaction rolls back, and the key is in doubt. */
    public void abandon() {
        declared = Result.UNKNOWN;
    }

    /** Returns the connection of the request's transaction. The guard commits and closes it. */
    public Connection tx() {
        gaveConnection = true;
        return Objects.requireNonNull(attempt.lendConnection(), "tx() needs the option transaction, and ends with the handler");
    }

    /**
     * Protects a transaction that you opened yourself: throws if another attempt has the key, and otherwise blocks takeovers until the transaction
     * ends.
     */
    public void hold(Connection own) throws SQLException {
        if (key != null) {
            requireHeld(attempt.hold(own));
        }
    }

    /**
     * Call this method before committing work outside the request's transaction. From then on, a failure or a crash leaves the key in doubt, so a
     * retry does not run the handler again. This method throws if another attempt has taken the key over.
     */
    public void recordEffects() throws SQLException {
        if (key != null) {
            requireHeld(attempt.recordEffects());
        }
    }

    boolean hasGivenConnection() {
        return gaveConnection;
    }

    void requireHeld(boolean held) throws SQLException {
        if (lost || !held) {
            lost = true;
            throw new SQLException("another attempt has taken over this idempotency key");
        }
    }
}
