package io.github.payonce.guard;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.regex.Matcher;
import javax.sql.DataSource;

/** Installs the guard's SQL, and checks that it is as new as this package needs. */
public final class GuardSql {
    private static final String RESOURCE = "/META-INF/payonce/guard.sql";
    private static final String DENIED = "42501";
    private static final String NO_SCHEMA = "3F000";
    private static final String NO_FUNCTION = "42883";
    private static final String LIST_PROBLEMS =
        "SELECT ARRAY(SELECT problem || ' ' || remedy FROM (" + Contract.CHECK + ") AS found) AS problems";
    private static final long PURGE_TIMEOUT_MS = 60_000;
    private static final long CHECK_TIMEOUT_MS = 10_000;

    private GuardSql() {
    }

    /**
     * Installs or upgrades the SQL in a schema, usually "guard". If the database is not PostgreSQL, it does nothing, so the same migration can run in
     * tests on H2.
     */
    public static void install(Connection db, String schema) throws SQLException {
        install(db, schema, null);
    }

    /** Installs the SQL, and grants access to an existing role instead of payonce_app. Upgrades keep that choice. */
    public static void install(Connection db, String schema, String role) throws SQLException {
        if (PgDriver.isPostgres(db)) {
            try (Statement statement = db.createStatement()) {
                statement.setEscapeProcessing(false);
                statement.execute(readScript(schema, role));
            }
        }
    }

    /** Installs the SQL and commits, but only if the SQL is missing or too old. */
    public static void installIfOutdated(DataSource database, String schema) throws SQLException {
        installIfOutdated(database, schema, null);
    }

    /** The same, for a role other than payonce_app. */
    public static void installIfOutdated(DataSource database, String schema, String role) throws SQLException {
        try {
            checkVersion(database, schema);
        } catch (SetupException e) {
            try (Connection db = database.getConnection()) {
                db.setAutoCommit(true);
                install(db, schema, role);
            }
        }
    }

    /** Returns the script that {@link #install} runs. It is one statement. */
    public static String readScript(String schema) {
        if (!schema.matches("(?!pg_)[a-z_][a-z0-9_]{0,62}")) {
            throw new IllegalArgumentException("invalid schema '" + schema + "': use lowercase letters, digits and underscores");
        }
        try (InputStream script = GuardSql.class.getResourceAsStream(RESOURCE)) {
            if (script == null) {
                throw new IllegalStateException("the class path has no " + RESOURCE + ": copy clients/guard.sql there");
            }
            return Contract.SCHEMA_PATTERN.matcher(new String(script.readAllBytes(), StandardCharsets.UTF_8))
                .replaceAll(found -> Matcher.quoteReplacement(found.group().replace("guard", schema)));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Returns the script for a role other than payonce_app. A null role gives the default script. */
    public static String readScript(String schema, String role) {
        Values.require(role == null || Contract.ROLE_PATTERN.matcher(role).matches(),
            "invalid role: use 1 to 63 characters without quotes, backslashes, % or $");
        return role == null ? readScript(schema) : readScript(schema).replace(Contract.ROLE_MARKER, "'" + role + "'");
    }

    /**
     * Deletes expired keys in short transactions, and returns their number. Schedule it at least daily. It also logs a
     * warning if keys with a note are overdue for reconciling.
     */
    public static long purge(DataSource database, String schema) throws SQLException {
        if (GuardTesting.isStandInActive()) {
            return 0;
        }
        Guard guard = new Guard(database, schema);
        long total = 0;
        String from = "-infinity";
        for (int deleted = -1; deleted != 0 && !Thread.currentThread().isInterrupted(); total += deleted) {
            try (Connection db = database.getConnection()) {
                Row batch = purgeBatch(guard, db, from);
                deleted = (Integer) batch.columns().get("deleted");
                from = Objects.requireNonNullElse(batch.text("last"), from);
            }
            if (total == 0 && !Thread.currentThread().isInterrupted()) {
                logOverdue(guard, database); // After the last batch, this check could read the deleted keys again.
            }
        }
        return total;
    }

    /**
     * Starts where the last batch ended. While a backup holds a snapshot, deleted keys stay in the index, and a scan
     * from the start would read them all again.
     */
    private static Row purgeBatch(Guard guard, Connection db, String from) throws SQLException {
        try {
            return guard.beginReadCommitted(db, PURGE_TIMEOUT_MS, Contract.PURGE_BATCH + "; COMMIT", from);
        } catch (SQLException e) {
            if (!DENIED.equals(e.getSQLState())) {
                throw e;
            }
            db.rollback(); // A role may have been granted only the function below.
            return guard.beginReadCommitted(db, PURGE_TIMEOUT_MS, Contract.PURGE + "; COMMIT");
        }
    }

    private static void logOverdue(Guard guard, DataSource database) {
        try (Connection db = Pools.borrow(database, CHECK_TIMEOUT_MS)) {
            String warning = guard.queryWithTimeout(db, CHECK_TIMEOUT_MS, Contract.OVERDUE).text("warning");
            if (!warning.isEmpty()) {
                Guard.LOG.warning(warning);
            }
        } catch (SQLException | RuntimeException e) {
            Guard.LOG.warning(Contract.OVERDUE_UNKNOWN_MESSAGE + ": " + e);
        }
    }

    /** Returns the problems with grants, settings, indexes, purging and reconciling, each with its remedy. */
    public static List<String> checkInstallation(DataSource database, String schema) throws SQLException {
        try (Connection db = Pools.borrow(database, CHECK_TIMEOUT_MS)) {
            Row row = new Guard(database, schema).queryWithTimeout(db, CHECK_TIMEOUT_MS, LIST_PROBLEMS);
            return List.of((String[]) ((java.sql.Array) row.columns().get("problems")).getArray());
        }
    }

    /** Throws if the database is not PostgreSQL, or if the SQL is missing or too old. The message names both versions. */
    public static void checkVersion(DataSource database, String schema) throws SQLException {
        String message = Contract.OLD_SQL_MESSAGE;
        int installed = 0;
        try (Connection db = Pools.borrow(database, CHECK_TIMEOUT_MS)) {
            Row row = new Guard(database, schema).queryWithTimeout(db, CHECK_TIMEOUT_MS, Contract.VERSION);
            installed = (Integer) row.columns().get("version");
        } catch (SQLException e) {
            if (!isMissing(e)) {
                throw !DENIED.equals(e.getSQLState()) ? e : new SQLException(
                    e.getMessage() + "; " + Contract.NO_ACCESS_MESSAGE.replace("{schema}", schema), DENIED, e);
            }
            message = Contract.NO_SQL_MESSAGE;
        }
        if (installed < Contract.GUARD_VERSION) {
            throw new SetupException(message.replace("{installed}", Integer.toString(installed))
                .replace("{needed}", Integer.toString(Contract.GUARD_VERSION)).replace("{schema}", schema));
        }
    }

    /**
     * Runs {@link #checkVersion} and logs any error instead of throwing it, because an application may start before its database is up or migrated.
     * The result is normally empty. It holds the error if the database is not PostgreSQL, since no migration can fix that.
     * It also logs the problems that {@link #checkInstallation} finds.
     */
    public static Optional<SQLException> checkAtStartup(DataSource database, String schema) {
        try {
            checkVersion(database, schema);
            logProblems(database, schema);
        } catch (SetupException e) {
            if (!GuardTesting.isStandInActive()) {
                Guard.LOG.severe(e.getMessage());
            }
            return e instanceof OtherDatabaseException ? Optional.of(e) : Optional.empty();
        } catch (SQLException | RuntimeException e) {
            Guard.LOG.warning("could not check the version of the guard's SQL: " + e);
        }
        return Optional.empty();
    }

    private static void logProblems(DataSource database, String schema) {
        try {
            checkInstallation(database, schema).forEach(Guard.LOG::warning);
        } catch (SQLException e) {
            Guard.LOG.warning("could not check the guard's installation: " + e);
        }
    }

    static boolean isMissing(SQLException error) {
        return NO_SCHEMA.equals(error.getSQLState()) || NO_FUNCTION.equals(error.getSQLState());
    }

    /** An error whose message says what the operator has to do. */
    static class SetupException extends SQLException {
        private static final long serialVersionUID = 1;

        SetupException(String message) {
            super(message, "0A000");
        }
    }

    static final class OtherDatabaseException extends SetupException {
        private static final long serialVersionUID = 1;

        OtherDatabaseException(String product) {
            super(Contract.NOT_POSTGRESQL_MESSAGE.replace("{database}", product));
        }
    }
}
