package io.github.payonce.guard;

import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.lang.reflect.Proxy;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Wraps the connection that a handler gets, so that the handler cannot commit. The guard "seals" the transaction with a statement that makes a later
 * COMMIT fail. Sealing also begins the transaction and takes its snapshot.
 *
 * <p>By default, the guard seals before the handler starts. That is too early in two cases. At an isolation level above READ COMMITTED, it would fix
 * the snapshot too soon. If idle_in_transaction_session_timeout is set, the transaction could time out while the handler calls a provider. So in
 * these cases the guard seals just before the handler's first statement other than LOCK, SET or SHOW, provided that the handler's statements go
 * through this wrapper.
 */
final class HandlerConnection {
    /** Reads the transaction's settings with SHOW, which does not take a snapshot. */
    static final String READ_SETTINGS = "SHOW transaction_isolation; SHOW idle_in_transaction_session_timeout";
    private static final Pattern PRELUDE = Pattern.compile(
        "(?is)(?:\\s|/\\*.*?\\*/|--[^\\n]*)*+(?:lock|set|show)\\b(?!.*\\b(?:commit|end|rollback|abort|savepoint)\\b)");
    private static final Pattern SET_ISOLATION = Pattern.compile("(?is)\\s*set\\s+transaction\\s.*\\bisolation\\b");
    /**
     * The JDBC methods before which the guard must seal the transaction (make any COMMIT fail). The methods unwrap, getConnection and setAutoCommit
     * let the handler commit without this proxy noticing. The method setSavepoint is listed because a rollback to a savepoint would remove a seal
     * that was set after it.
     */
    private static final Set<String> NEED_SEAL = Set.of("unwrap", "getConnection", "setAutoCommit", "setSavepoint");
    /** The interfaces that a proxy must implement, because a handler may cast a connection or a statement to an interface of its driver. */
    private static final ClassValue<Class<?>[]> INTERFACES = new ClassValue<>() {
        @Override
        protected Class<?>[] computeValue(Class<?> type) {
            return Stream.<Class<?>>iterate(type, each -> each != null, Class::getSuperclass).flatMap(each -> Stream.of(each.getInterfaces()))
                .filter(each -> Modifier.isPublic(each.getModifiers())).distinct().toArray(Class<?>[]::new);
        }
    };

    final Connection proxy;
    private final Connection target;
    private final DatabaseAttempt attempt;
    private boolean awaitsSeal;
    /** True if the guard has sealed the transaction and nothing else has run in it. Restarting the transaction then loses no work. */
    private boolean isFresh;
    private boolean rolledBack;

    HandlerConnection(Connection target, DatabaseAttempt attempt) {
        this.target = target;
        this.attempt = attempt;
        proxy = (Connection) wrap(target, null);
    }

    static boolean isReadCommitted(Row settings) {
        return settings.text("transaction_isolation").startsWith("read ");
    }

    /**
     * Sends the seal, a statement that makes the handler's COMMIT fail.
     *
     * <p>An early seal is harmful in two cases. Above READ COMMITTED, it would fix the transaction's snapshot. With an idle timeout, it would start
     * the idle timer. In these cases, the seal is postponed until the handler's first statement. If the caller has already sent the seal, this method
     * rolls the transaction back to remove it.
     *
     * <p>The seal can be postponed only if the handler's statements go through this wrapper.
     *
     * @param settings the transaction's isolation level and idle timeout
     * @param wasIdle whether only the guard has used the transaction so far
     * @param isSealed whether the caller has already sent the seal
     * @return whether sealing was postponed
     */
    boolean placeSeal(Row settings, boolean wasIdle, boolean isSealed) throws SQLException {
        boolean isWatched = attempt.transaction.lend(proxy);
        awaitsSeal = isWatched && !(isReadCommitted(settings) && settings.text("idle_in_transaction_session_timeout").equals("0"));
        isFresh = isWatched && wasIdle && !awaitsSeal;
        if (awaitsSeal && isSealed) {
            target.rollback();
        } else if (!awaitsSeal && !isSealed) {
            attempt.guard.query(target, Contract.SEAL);
        }
        return awaitsSeal;
    }

    /** Sets the isolation level and returns true. Returns false instead if the handler may already have taken the snapshot. */
    boolean trySetIsolation(String level) throws SQLException {
        if (!awaitsSeal && !isFresh) {
            return false;
        }
        try (Statement statement = proxy.createStatement()) {
            statement.execute("SET TRANSACTION ISOLATION LEVEL " + level);
        }
        return true;
    }

    /**
     * Returns the SQL that lets the guard commit, by removing the seal that makes a COMMIT fail. That SQL fails if the handler has ended the
     * transaction. If sealing was postponed and has not happened yet, this method cancels it and returns "".
     */
    String formatUnseal() {
        String sql = awaitsSeal ? "" : Contract.UNSEAL + "; ";
        stopWatching();
        return sql;
    }

    /** Wraps a JDBC object in a proxy. The argument {@code prepared} is the SQL of a prepared statement, or null for other objects. */
    private Object wrap(Object inner, String prepared) {
        InvocationHandler handler = (self, method, arguments) -> {
            if (method.getName().equals("equals")) {
                return self == arguments[0];
            }
            String sql = arguments != null && arguments[0] instanceof String text ? text : prepared;
            prepareCall(method, sql);
            try {
                Object result = method.invoke(inner, arguments);
                return (awaitsSeal || isFresh) && result instanceof Statement ? wrap(result, sql) : result;
            } catch (InvocationTargetException e) {
                throw e.getCause();
            }
        };
        return Proxy.newProxyInstance(inner.getClass().getClassLoader(), INTERFACES.get(inner.getClass()), handler);
    }

    private void prepareCall(Method method, String sql) throws SQLException {
        String name = method.getName();
        if (name.equals("commit") && rolledBack) {
            attempt.recordCommit(target); // The transaction is no longer sealed against commits, so this commit really happens.
        } else if (name.equals("commit")) {
            proxy.rollback();
            throw new SQLException("only payonce may commit this transaction", "2D000");
        } else if (name.equals("rollback") && method.getParameterCount() == 0) {
            rolledBack = true;
            stopWatching();
        } else if (isFresh && (name.equals("setTransactionIsolation") || name.startsWith("execute") && matches(SET_ISOLATION, sql))) {
            target.rollback();
            isFresh = false;
            awaitsSeal = true;
        } else if (awaitsSeal || isFresh) {
            sealIfNeeded(method, sql);
        }
    }

    private void sealIfNeeded(Method method, String sql) throws SQLException {
        boolean executes = method.getName().startsWith("execute");
        if (executes && awaitsSeal && matches(PRELUDE, sql)) {
            return;
        }
        if (executes || NEED_SEAL.contains(method.getName()) || !method.getDeclaringClass().getName().startsWith("java.")) {
            if (awaitsSeal) {
                attempt.guard.query(target, Contract.SEAL);
            }
            stopWatching();
        }
    }

    private void stopWatching() {
        awaitsSeal = false;
        isFresh = false;
    }

    private static boolean matches(Pattern start, String sql) {
        return sql != null && start.matcher(sql).lookingAt();
    }
}
