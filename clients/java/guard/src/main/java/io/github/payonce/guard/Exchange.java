package io.github.payonce.guard;

import jakarta.servlet.ServletException;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.sql.SQLException;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Supplier;
import java.util.logging.Level;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * One guarded HTTP request. A framework adapter first calls {@link #readBody} and then {@link #open}. If both return true, it runs the handler with
 * {@link #request} and {@link #response}. It must always finish with {@link #respond} or {@link #abortOrReplay}.
 */
public final class Exchange {
    private static final Set<String> SAFE_METHODS = Set.of("GET", "HEAD", "OPTIONS", "TRACE");
    private static final Set<String> SENT_AS_IS = Set.of("completed", "released", "abandoned");
    private static final Pattern QUOTED = Pattern.compile("\"((?:[^\"\\\\]|\\\\[\"\\\\]){0,255})\"(.{0,255})");
    private static final Pattern KEY = Pattern.compile("[ -~]{1,255}");

    private final Route route;
    private final HttpServletRequest request;
    private final HttpServletResponse response;
    private final BufferedResponse buffered;
    /** The headers that filters had set before the handler ran. */
    private Map<String, List<String>> outerHeaders;
    /** Where a success is stored later. If it is null, this class stores the success itself. */
    private ResponseGate gate;
    private Waiting waiting = Waiting.NEVER;
    private Supplier<?> note;
    private RequestContent content;
    private Attempt running;
    /** A replay or one of the guard's error responses, to send instead of the handler's response. */
    private Row substitute;
    private boolean threw;
    private boolean htmlRefusals = true;

    public Exchange(Route route, HttpServletRequest request, HttpServletResponse response) {
        this.route = route;
        this.request = request;
        this.response = response;
        buffered = new BufferedResponse(response);
    }

    /** Returns whether the request's method is never guarded. */
    public static boolean isSafe(HttpServletRequest request) {
        return SAFE_METHODS.contains(request.getMethod());
    }

    /** Buffers the request's body. Returns false if it is too large, and throws if other code has consumed it. */
    public boolean readBody() throws IOException, ServletException {
        content = RequestContent.read(request, route.limit());
        return content != null || reject("body_too_large");
    }

    /** Returns a copy of the request from which the handler can read the whole body. */
    public HttpServletRequest request() {
        return new BufferedRequest(request, content.body());
    }

    /** Returns the response that the handler writes. Nothing reaches the client before it is recorded. */
    public HttpServletResponse response() {
        return buffered;
    }

    /** Lets {@link #open} wait while another request has the key. */
    public void allowWaiting(Waiting allowed) {
        waiting = allowed;
    }

    /** Sets whether a browser's page navigation gets the guard's own errors as an HTML page. The default is true. */
    public void allowHtmlRefusals(boolean allowed) {
        htmlRefusals = allowed;
    }

    /** Makes {@link #open} store a note with the key. Null means that the route has no note. */
    public void attachNote(Supplier<?> source) {
        note = source;
    }

    /**
     * Claims the key, and returns whether the handler may run. If keySource is null, the key comes from the Idempotency-Key header. If transaction is
     * null, a success is stored when it reaches {@link StoreResponses}.
     */
    public boolean open(Guard guard, String scope, Supplier<String> keySource, Fingerprint fingerprint, Transaction transaction) {
        List<String> keys = keySource == null ? Collections.list(request.getHeaders("Idempotency-Key")) : listKey(keySource.get());
        if (GuardTesting.isStandInActive()) {
            String first = keys.isEmpty() ? null : keys.getFirst();
            return start(guard, transaction, new Attempt.Identity(null, first, null, null, null, formatNote()));
        }
        String key = null;
        if (!keys.isEmpty() || !route.optional()) {
            if (scope == null || scope.isEmpty()) {
                Guard.LOG.severe("the scope or one of its parts is empty; does the guard run after authentication?");
                return reject("scope_missing");
            }
            if (keys.size() != 1) {
                return reject(keys.isEmpty() ? "key_missing" : "key_repeated");
            }
            key = keySource == null ? unquote(keys.getFirst()) : keys.getFirst();
            if (!KEY.matcher(key).matches()) {
                return reject("key_invalid");
            }
            if (request.getAttribute(Claim.class.getName()) instanceof Claim outer && scope.equals(outer.scope)) {
                throw new IllegalStateException("this request is guarded twice");
            }
        }
        try {
            key = resolveKey(guard, transaction, scope, key, keySource == null);
        } catch (SQLException e) {
            return skipHandler(guard.reportFailure(e));
        }
        gate = findGate(transaction, key);
        return start(guard, transaction, identify(scope, key, fingerprint));
    }

    /** A transaction commits its own response, and a request without a key has nothing to store. */
    private ResponseGate findGate(Transaction transaction, String key) {
        return transaction == null && key != null ? ResponseGate.find(request) : null;
    }

    /** An unquoted header with a comma may be several copies of one key. Any other key is returned unchanged. */
    private String resolveKey(Guard guard, Transaction transaction, String scope, String key, boolean isHeader)
            throws SQLException {
        return isHeader && key != null && key.contains(",") && key.equals(request.getHeader("Idempotency-Key"))
            ? Attempt.resolveKey(guard, transaction, scope, key) : key;
    }

    private Attempt.Identity identify(String scope, String key, Fingerprint fingerprint) {
        String query = request.getQueryString();
        String target = request.getMethod() + " " + request.getRequestURI() + (query == null || query.isEmpty() ? "" : "?" + query);
        try {
            Object selected = key == null ? null : fingerprint.select(request());
            byte[] hash = selected == null ? content.hash() : Values.sha256(Values.encodeFingerprint(selected));
            return new Attempt.Identity(scope, key, target, hash, selected == null ? null : content.hash(),
                key == null ? null : formatNote());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private String formatNote() {
        return note == null ? null : Arguments.formatNote(note.get());
    }

    private boolean start(Guard guard, Transaction transaction, Attempt.Identity id) {
        Attempt attempt = Attempt.start(guard, route, transaction, id, waiting);
        if (!attempt.isClaimed()) {
            return skipHandler(attempt.opened);
        }
        running = attempt;
        outerHeaders = Responses.copyHeaders(response);
        request.setAttribute(Claim.class.getName(), attempt.claim);
        return true;
    }

    /**
     * Reports that the handler threw, and rolls the transaction back. If an error handler then writes a response that looks like a success, such as a
     * 200, the guard treats it as a 500.
     */
    public void fail() {
        threw = true;
        if (running != null) {
            running.rollBack();
        }
    }

    /** Records and sends the handler's response. If the guard has a replay or an error to send, it sends that instead. */
    public void respond() throws IOException {
        if (running != null) {
            end(describeEnding());
        }
        if (substitute == null) {
            buffered.send();
        } else {
            sendOutcome(response, substitute);
        }
    }

    private void end(Attempt.Ending ending) {
        if (gate != null && ending.mayCommit()) {
            gate.hold(new HeldSuccess(this, running, ending));
            running = null;
            return;
        }
        Attempt attempt = running;
        running = null;
        Row row = attempt.close(ending);
        if (!SENT_AS_IS.contains(row.outcome())) {
            replaceResponse(row);
        }
    }

    /** Sends a replay or one of the guard's errors. */
    void sendOutcome(HttpServletResponse target, Row row) throws IOException {
        if (row.outcome().equals("replay")) {
            Responses.sendReplay(request, target, row);
            return;
        }
        if (row.outcome().equals("other_schema")) {
            Guard.LOG.severe(Contract.OTHER_SCHEMA_MESSAGE);
        }
        boolean hidesDoubt = row.outcome().equals("mismatch") && row.is("in_doubt");
        Responses.sendProblem(request, target, hidesDoubt ? "mismatch_in_doubt" : row.outcome(), htmlRefusals);
    }

    Map<String, List<String>> outerHeaders() {
        return outerHeaders;
    }

    /**
     * Ends the attempt after an error, for which code outside the guard will send the response. But if a key with a
     * note was settled while the handler ran, this method sends the stored response and returns true. The caller must
     * then send nothing.
     */
    public boolean abortOrReplay(Throwable error) throws IOException {
        Attempt attempt = running;
        Row closed = attempt == null ? null : closeWithError(error);
        if (closed == null || !attempt.isSettled(closed)) {
            return false;
        }
        Guard.LOG.info("a handler failed after its key was settled, so the stored response is sent: " + error);
        replaceResponse(closed);
        respond();
        return true;
    }

    private Row closeWithError(Throwable error) {
        Attempt attempt = running;
        running = null;
        String headers = Responses.encodeHeaders(Map.of(Responses.ERROR_PAGE, "true"));
        return attempt.close(new Attempt.Ending(predictStatus(error), headers, new byte[0], attempt.claim.declared));
    }

    private void replaceResponse(Row instead) {
        substitute = instead;
        Responses.reset(response, outerHeaders);
    }

    private Attempt.Ending describeEnding() {
        byte[] body = buffered.body();
        int status = buffered.getStatus();
        Result result = running.claim.declared == null ? classify(status, body) : running.claim.declared;
        if (result == null && (status == 307 || status == 308)) {
            // The guard's SQL would release the key for these statuses, although the handler has run.
            result = Result.SUCCESS;
        }
        String headers = Responses.encodeHeaders(buffered.listStoredHeaders(route.store()));
        Attempt.Ending ending = new Attempt.Ending(status, headers, body.length > route.limit() ? null : body, result);
        if (threw && ending.mayCommit()) {
            Guard.LOG.warning("a handler threw, but its response looks like a success; the guard treats it as a 500, and rolls back its transaction");
            return new Attempt.Ending(500, headers, ending.body(), null);
        }
        return ending;
    }

    private Result classify(int status, byte[] body) {
        try {
            return route.classify() == null ? null : route.classify().classify(status, buffered.listHeaders(), body.clone());
        } catch (Exception e) {
            Guard.LOG.log(Level.SEVERE, "could not classify a response, so its result is unknown", e);
            return Result.UNKNOWN;
        }
    }

    private boolean reject(String problem) {
        return skipHandler(Row.withOutcome(problem));
    }

    private boolean skipHandler(Row instead) {
        substitute = instead;
        buffered.detach();
        return false;
    }

    /**
     * Predicts the status that the client will get for an exception. Spring Security's filter turns its own exceptions into 403 and 401, and any
     * other exception becomes a server error.
     */
    private static int predictStatus(Throwable error) {
        for (Throwable cause = error; cause != null; cause = cause.getCause()) {
            for (Class<?> type = cause.getClass(); type != null; type = type.getSuperclass()) {
                if (type.getName().equals("org.springframework.security.access.AccessDeniedException")) {
                    return 403;
                }
                if (type.getName().equals("org.springframework.security.core.AuthenticationException")) {
                    return 401;
                }
            }
        }
        return 500;
    }

    private static List<String> listKey(String key) {
        return key == null || key.isEmpty() ? List.of() : List.of(key);
    }

    /** Removes the quotes and parameters from a quoted key (RFC 9651), so that it equals the bare key. Returns "" for a malformed key. */
    private static String unquote(String value) {
        if (!value.startsWith("\"")) {
            return value;
        }
        Matcher quoted = QUOTED.matcher(value);
        return quoted.matches() && Contract.KEY_PARAMETERS.matcher(quoted.group(2)).matches() ? quoted.group(1).replaceAll("\\\\(.)", "$1") : "";
    }
}
