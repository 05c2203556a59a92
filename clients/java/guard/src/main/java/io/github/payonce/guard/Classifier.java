package io.github.payonce.guard;

import java.util.Map;

/** Decides what a response means for its key, for APIs whose HTTP status does not show success or failure. */
@FunctionalInterface
public interface Classifier {
    /**
     * Returns null to let the status decide. An exception counts as {@link Result#UNKNOWN}.
     * Header names are not case-sensitive.
     */
    Result classify(int status, Map<String, String> headers, byte[] body) throws Exception;
}
