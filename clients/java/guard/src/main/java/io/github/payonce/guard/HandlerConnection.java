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
 * The connection that a handler gets, which it cannot commit. The seal refuses the statement COMMIT, but it also begins the
 * transaction and takes its snapshot. Where that matters, the seal waits for the first statement that would take the snapshot.
 */
final class HandlerConnection {
    /** These statements take no snapshot. */
    static final String READ_SETTINGS = "SHOW transaction_isolation; SHOW idle_in_transaction_session_timeout";
    private static final Pattern PRELUDE = Pattern.compile(
        "(?is)(?:\\s|/\\*.*?\\*/|--[^\\n]*)*+(?:lock|set|show)\\b(?!.*\\b(?:commit|end|rollback|abort|savepoint)\\b)");
    private static final Pattern SET_ISOLATION = Pattern.compile("(?is)\\s*set\\s+transaction\\s.*\\bisolation\\b");
    /** After these calls, the seal could be bypassed or rolled back. */
    private static final Set<String> NEED_SEAL = Set.of("unwrap", "getConnection", "setAutoCommit", "setSavepoint");
    /** A handler may cast a connection or a statement to an interface of its driver. */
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
    /** The transaction holds only the seal, so it can begin again. */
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

    /** Seals now or leaves that for later, and returns true if later. wasIdle means that only the guard has used the transaction. */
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

    /** Sets the isolation level, and returns true, unless the handler may have taken its snapshot. */
    boolean trySetIsolation(String level) throws SQLException {
        if (!awaitsSeal && !isFresh) {
            return false;
        }
        try (Statement statement = proxy.createStatement()) {
            statement.execute("SET TRANSACTION ISOLATION LEVEL " + level);
        }
        return true;
    }

    /** Returns the statement that removes the seal, which fails if the handler has ended the transaction. No seal is set after this call. */
    String formatUnseal() {
        String sql = awaitsSeal ? "" : Contract.UNSEAL + "; ";
        stopWatching();
        return sql;
    }

    /** prepared is the text of a prepared statement, or null. */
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
            attempt.recordCommit(target); // The seal is gone, so this commit is real.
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
