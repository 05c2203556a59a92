package io.github.payonce.guard;

import java.util.Map;

/** The result of one of the guard's SQL functions, by column name. */
record Row(Map<String, Object> columns) {
    static Row withOutcome(String outcome) {
        return new Row(Map.of("outcome", outcome));
    }

    String outcome() {
        return text("outcome");
    }

    String text(String name) {
        return (String) columns.get(name);
    }

    boolean is(String name) {
        return Boolean.TRUE.equals(columns.get(name));
    }
}
