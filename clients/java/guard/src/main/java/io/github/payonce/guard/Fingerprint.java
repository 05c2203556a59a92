package io.github.payonce.guard;

import jakarta.servlet.http.HttpServletRequest;
import java.io.IOException;

/** Selects what a retry must repeat, besides the method, the path and the query. */
@FunctionalInterface
public interface Fingerprint {
    /** Compares the raw bytes of the body. */
    Fingerprint RAW = request -> null;
    /**
     * Compares a JSON body in canonical form (RFC 8785), ignoring white space and the order of names. A body that parsers may read differently is
     * compared by its bytes.
     */
    Fingerprint JSON = request -> CanonicalJson.format(request.getInputStream().readAllBytes());

    /**
     * Returns the value to compare: bytes, a string, a number, a UUID or a list. A list may hold strings, numbers, UUIDs and nulls. If the result is
     * null, the body's raw bytes are compared. This method may read the body.
     */
    Object select(HttpServletRequest request) throws IOException;
}
