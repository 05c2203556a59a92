package io.github.payonce.guard;

import java.sql.SQLException;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.Map;

/** The result of one of the guard's SQL functions, by column name. */
record Row(Map<String, Object> columns) {
    static Row withOutcome(String outcome) {
        return new Row(Map.of("outcome", outcome));
    }

    static Row withError(String outcome, SQLException error) {
        return new Row(Map.of("outcome", outcome, "error", error));
    }

    /** Returns the exception behind this outcome if the call to the database failed, or null. */
    SQLException error() {
        return (SQLException) columns.get("error");
    }

    String outcome() {
        return text("outcome");
    }

    String text(String name) {
        return (String) columns.get(name);
    }

    /** Returns null if the row has no such time. */
    Instant firstAttemptAt() {
        return columns.get("first_attempt_at") instanceof Double seconds && seconds > 0
            ? Instant.EPOCH.plus(Math.round(seconds * 1e6), ChronoUnit.MICROS) : null;
    }

    boolean is(String name) {
        return Boolean.TRUE.equals(columns.get(name));
    }
}
