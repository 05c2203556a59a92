package io.github.payonce.guard;

import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.lang.reflect.Proxy;
import java.sql.Connection;
import java.util.stream.Stream;

/** The connection that a handler gets. It tells the attempt before the handler ends the transaction, and with it the key's lock. */
record HandlerConnection(Connection target, TransactionalAttempt attempt) implements InvocationHandler {
    /** A handler may cast the connection to an interface of its driver. */
    private static final ClassValue<Class<?>[]> INTERFACES = new ClassValue<>() {
        @Override
        protected Class<?>[] computeValue(Class<?> type) {
            return Stream.concat(Stream.of(Connection.class), Stream.of(type.getInterfaces()))
                .filter(each -> Modifier.isPublic(each.getModifiers())).distinct().toArray(Class<?>[]::new);
        }
    };

    static Connection wrap(Connection target, TransactionalAttempt attempt) {
        Class<?> type = target.getClass();
        return (Connection) Proxy.newProxyInstance(type.getClassLoader(), INTERFACES.get(type), new HandlerConnection(target, attempt));
    }

    @Override
    public Object invoke(Object proxy, Method method, Object[] arguments) throws Throwable {
        String name = method.getName();
        if (name.equals("equals")) {
            return proxy == arguments[0];
        }
        if (name.equals("commit")) {
            attempt.prepareOwnCommit(target);
        } else if (name.equals("close") || name.equals("rollback") && arguments == null) {
            attempt.replaceLockWithRow();
        }
        try {
            return method.invoke(target, arguments);
        } catch (InvocationTargetException e) {
            throw e.getCause();
        }
    }
}
