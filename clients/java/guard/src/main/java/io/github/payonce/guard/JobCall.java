package io.github.payonce.guard;

import java.nio.charset.StandardCharsets;
import java.sql.SQLException;
import java.time.Duration;
import java.util.Arrays;
import java.util.Set;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Future;
import java.util.logging.Level;

/** One call of {@link Jobs#run}. It stores the job's result as a response with status 200, which the packages of other languages can replay. */
final class JobCall<T> {
    private static final String HEADERS = "{\"Content-Type\":\"application/json\"}";
    private static final byte[] NULL = "null".getBytes(StandardCharsets.UTF_8);
    private static final Set<String> ASYNCHRONOUS = Set.of(Future.class.getName(), CompletionStage.class.getName(),
        "java.util.concurrent.Flow$Publisher", "org.reactivestreams.Publisher");
    private static final String NOT_SYNCHRONOUS = "a job must finish before it returns, so wait for its Future or Publisher inside it";

    private final Class<T> type;
    private final Route route;
    private final Json json;
    private final Attempt.Identity id;

    JobCall(Object scope, String key, Object arguments, Class<T> type, RunOptions options, Json json) {
        this.type = type;
        route = options.toRoute();
        this.json = json;
        Values.require(!isAsynchronous(type), NOT_SYNCHRONOUS);
        Values.require(json != null || isVoid(), "a job's result needs a JSON library: add Jackson, or provide a Json");
        id = new Attempt.Identity(requireName("scope", formatScope(scope)), requireName("key", key), Contract.RUN_TARGET,
            new Arguments(json).hash(arguments), null, options.note);
    }

    <E extends Exception> RunResult<T> run(Jobs.Setup setup, Job<T, E> job) throws E {
        Attempt attempt = Attempt.start(setup.guard(), setup.durableClaim() ? route.withDurableClaim() : route, setup.transaction(), id, setup.waiting());
        if (!attempt.isClaimed()) {
            return replayOrThrow(attempt.opened);
        }
        T value;
        try {
            value = job.run(attempt.claim);
        } catch (Throwable e) {
            Row closed = attempt.close(new Attempt.Ending(500, HEADERS, NULL, attempt.claim.declared));
            if (attempt.isSettled(closed) && !(e instanceof Error || e instanceof InterruptedException)) {
                return replay(closed);
            }
            throw e;
        }
        if (value != null && isAsynchronous(value.getClass())) {
            attempt.close(new Attempt.Ending(504, HEADERS, NULL, attempt.claim.declared)); // The work may still be running.
            throw new IllegalArgumentException(NOT_SYNCHRONOUS);
        }
        return attempt.claim.declared == null ? store(attempt, value) : discard(attempt, value);
    }

    /** Stores the job's result. It returns the value decoded from the JSON, so that the first caller gets the same value as every replay. */
    private RunResult<T> store(Attempt attempt, T value) {
        byte[] body = null;
        T decoded = null;
        Throwable failure = null;
        try {
            byte[] encoded = value == null ? NULL : json.encode(value);
            Values.require(encoded.length <= route.limit(), "the result has " + encoded.length + " bytes, which is over the limit");
            decoded = decode(encoded);
            body = encoded;
        // Catch errors too, such as a StackOverflowError from a cyclic value. The work is done, so the key must still be completed.
        } catch (Throwable e) {
            failure = e;
        }
        Row closed = attempt.close(new Attempt.Ending(200, HEADERS, body, null));
        if (closed.outcome().equals("failed")) {
            Exception cause = attempt.commitError;
            throw cause == null || cause instanceof SQLException sql && Guard.isTransient(sql) ? newUnavailable(cause)
                : new RunException("the job's transaction could not commit: " + cause, cause);
        }
        if (!closed.outcome().equals("completed")) {
            return replayOrThrow(closed);
        }
        if (failure != null) {
            Guard.LOG.log(Level.SEVERE, "could not store a job's result, so only this caller gets it: "
                + Values.describeKey(id.key(), attempt.claim.downstreamKey), failure);
            return new RunResult<>(value, false);
        }
        return new RunResult<>(decoded, false);
    }

    /** Ends a job that has released or abandoned its claim. */
    private RunResult<T> discard(Attempt attempt, T value) {
        Result declared = attempt.claim.declared;
        Row closed = attempt.close(new Attempt.Ending(200, HEADERS, NULL, declared));
        if (!Set.of("completed", "released", "abandoned").contains(closed.outcome())) {
            return replayOrThrow(closed);
        }
        if (declared == Result.UNKNOWN) {
            throw new InDoubtException(attempt.claim.downstreamKey, attempt.claim.firstAttemptAt);
        }
        return new RunResult<>(value, false);
    }

    private RunResult<T> replayOrThrow(Row row) {
        return switch (row.outcome()) {
            case "replay" -> replay(row);
            case "conflict" -> throw new InProgressException(route.lease());
            case "in_doubt" -> throw new InDoubtException(row.text("downstream_key"), row.firstAttemptAt());
            case "mismatch", "other_schema" -> throw new MismatchException(row.is("in_doubt"));
            case "busy", "unavailable", "unconfirmed" -> throw newUnavailable(row.error());
            default -> throw new RunException("the job did not run; check the connection's settings, and that guard.sql has run: " + row.error(), row.error());
        };
    }

    /** Returns the stored result. Throws if the row holds an error instead: either answer_not_stored, or a failure that an operator has stored. */
    private RunResult<T> replay(Row row) {
        int status = (Integer) row.columns().get("status");
        byte[] body = row.columns().get("body") instanceof byte[] stored && stored.length > 0 ? stored : NULL;
        if (status / 100 != 2) {
            throw new String(body, StandardCharsets.UTF_8).contains("answer_not_stored") ? new ResultNotStoredException(null)
                : new ResultNotStoredException(status);
        }
        try {
            return new RunResult<>(decode(body), true);
        } catch (Exception e) {
            throw new ResultNotStoredException(e);
        }
    }

    private T decode(byte[] body) throws Exception {
        return isVoid() || Arrays.equals(body, NULL) ? null : json.decode(body, type);
    }

    private boolean isVoid() {
        return type == Void.class || type == void.class;
    }

    private static UnavailableException newUnavailable(Exception cause) {
        return new UnavailableException(Duration.ofSeconds(Contract.PROBLEMS.get("unavailable").retryAfter()), cause);
    }

    private static String formatScope(Object scope) {
        try {
            return Values.formatScope(scope);
        } catch (IllegalStateException e) {
            throw new IllegalArgumentException(e.getMessage(), e);
        }
    }

    private static String requireName(String what, String text) {
        Values.require(text != null && !text.isEmpty() && text.codePointCount(0, text.length()) <= 255
            && text.codePoints().noneMatch(c -> c == 0 || Character.getType(c) == Character.SURROGATE),
            "the " + what + " must be text of 1 to 255 characters without U+0000, and no part of it may be empty");
        return text;
    }

    private static boolean isAsynchronous(Class<?> type) {
        return type != null && (ASYNCHRONOUS.contains(type.getName()) || isAsynchronous(type.getSuperclass())
            || Arrays.stream(type.getInterfaces()).anyMatch(JobCall::isAsynchronous));
    }
}
