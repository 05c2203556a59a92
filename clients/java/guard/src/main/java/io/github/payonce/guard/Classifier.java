package io.github.payonce.guard;

import java.util.Map;

/** Reads the result from a response, for APIs whose status does not show it. */
@FunctionalInterface
public interface Classifier {
    /**
     * Returns null to let the status decide. An exception counts as {@link Result#UNKNOWN}.
     * Header names are not case-sensitive.
     */
    Result classify(int status, Map<String, String> headers, byte[] body) throws Exception;
}
