package io.github.payonce.guard;

import java.time.Instant;
import java.util.Map;

/**
 * A key whose payment the application has to look up or record.
 *
 * @param target the request's method and path, or RUN for a job
 * @param note the note's members as text; a member that is not a string is in JSON, and null members are left out.
 *     A webhook gets an empty note if the first attempt succeeded or the key is gone.
 * @param firstAttemptAt when the key was first claimed, or null if a webhook's key is gone
 * @param response the stored response, which the client may have seen. It is null if there is none, and in a look-up.
 */
public record Doubt(String scope, String key, String target, Map<String, String> note, String downstreamKey,
        Instant firstAttemptAt, Response response) {
    /** A stored response. A job's result is its body, in JSON. */
    public record Response(int status, Map<String, String> headers, byte[] body) { }

    static Doubt read(String scope, String key, Row row) {
        Response stored = row.columns().get("status") instanceof Integer status && status != 0
            ? new Response(status, CanonicalJson.readMembers(row.text("headers")), (byte[]) row.columns().get("body"))
            : null;
        return new Doubt(scope, key, row.text("target"), CanonicalJson.readMembers(row.text("note")),
            row.text("downstream_key"), row.firstAttemptAt(), stored);
    }

    /** Returns what {@link Claim#reference} returned for this step. */
    public String reference(String step) {
        return Values.formatReference(downstreamKey, step);
    }

    /** Returns whether the key belongs to a job, whose verdict needs a result instead of a response. */
    public boolean isJob() {
        return Contract.RUN_TARGET.equals(target);
    }

    /** Leaves out the note and the response, which may identify a buyer. */
    @Override
    public String toString() {
        return Values.describeKey(key, downstreamKey);
    }
}
