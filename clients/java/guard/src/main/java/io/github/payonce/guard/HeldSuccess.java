package io.github.payonce.guard;

import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/** A handler's success on its way to {@link StoreResponses}. Its key stays claimed until then. */
final class HeldSuccess {
    /** The status that replaces a success is never classified, because a 402 would be stored as a decline. */
    private static final Attempt.Ending LOST = new Attempt.Ending(500, "{}", new byte[0], Result.UNKNOWN);

    private final Exchange exchange;
    private final Attempt attempt;
    private final Attempt.Ending ending;
    /** All headers that the response had when the handler ended. */
    private final Map<String, List<String>> headers;

    HeldSuccess(Exchange exchange, Attempt attempt, Attempt.Ending ending) {
        this.exchange = exchange;
        this.attempt = attempt;
        this.ending = ending;
        headers = Responses.copyHeaders(exchange.response());
    }

    /** Stores the handler's response, unless a filter has replaced it. Changes {@code leaving} if that fails. */
    void store(HttpServletResponse leaving) throws IOException {
        if (!isStillSuccess(leaving)) {
            abandon("a filter or interceptor replaced a success with the status " + leaving.getStatus());
        } else if (attempt.claim.declared == Result.UNKNOWN) {
            attempt.close(LOST);
            replace(leaving, Row.withOutcome("unconfirmed"));
        } else {
            Row row = attempt.close(ending);
            if (!row.outcome().equals("completed")) {
                replace(leaving, row);
            }
        }
    }

    void abandon(String reason) {
        Guard.LOG.warning(reason + "; if a filter does that on purpose, as after a timeout, register another "
            + "StoreResponses after that filter and before any filter that commits");
        attempt.close(LOST);
    }

    private boolean isStillSuccess(HttpServletResponse leaving) {
        int status = leaving.getStatus();
        if (status / 100 != 3) {
            return status < 300 || status == ending.status();
        }
        return ending.status() / 100 == 3
            && Objects.equals(headers.get("Location"), Responses.copyHeaders(leaving).get("Location"));
    }

    /** Keeps the headers that filters have added since the handler ended, such as a session's cookie. */
    private void replace(HttpServletResponse leaving, Row instead) throws IOException {
        Map<String, List<String>> kept = exchange.outerHeaders();
        Responses.copyHeaders(leaving).forEach((name, values) -> values.stream()
            .filter(value -> !headers.getOrDefault(name, List.of()).contains(value))
            .forEach(value -> kept.computeIfAbsent(name, _ -> new ArrayList<>()).add(value)));
        // The new body does not pass through the filters that have described the old one.
        List.of("Content-Encoding", "Content-Length", "ETag").forEach(kept::remove);
        Responses.reset(leaving, kept);
        exchange.sendOutcome(leaving, instead);
    }
}
