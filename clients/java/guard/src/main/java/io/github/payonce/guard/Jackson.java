package io.github.payonce.guard;

import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;

/** Wraps an ObjectMapper of Jackson 2 or 3. The two versions have no common type, and reflection avoids a compile-time dependency on either. */
record Jackson(Object mapper, Method write, Method read) implements Json {
    /** A mapper with the default settings and every Jackson module on the class path, or null if Jackson is not installed. */
    static final Json DEFAULT = findDefault();

    static Json wrap(Object mapper) {
        try {
            Class<?> type = mapper.getClass();
            return new Jackson(mapper, type.getMethod("writeValueAsBytes", Object.class), type.getMethod("readValue", byte[].class, Class.class));
        } catch (NoSuchMethodException e) {
            throw new IllegalArgumentException("a " + mapper.getClass().getName() + " is not an ObjectMapper of Jackson", e);
        }
    }

    @Override
    public byte[] encode(Object value) throws Exception {
        return (byte[]) call(write, value);
    }

    @Override
    @SuppressWarnings("unchecked") // Class.cast would refuse a primitive type.
    public <T> T decode(byte[] json, Class<T> type) throws Exception {
        return (T) call(read, json, type);
    }

    private Object call(Method method, Object... arguments) throws Exception {
        try {
            return method.invoke(mapper, arguments);
        } catch (InvocationTargetException e) {
            throw e.getCause() instanceof Exception cause ? cause : e;
        }
    }

    private static Json findDefault() {
        for (String root : new String[] {"tools", "com.fasterxml"}) {
            try {
                Object builder = Class.forName(root + ".jackson.databind.json.JsonMapper").getMethod("builder").invoke(null);
                builder.getClass().getMethod("findAndAddModules").invoke(builder);
                return wrap(builder.getClass().getMethod("build").invoke(builder));
            } catch (ReflectiveOperationException e) {
                Guard.LOG.fine("cannot use " + root + ".jackson: " + e);
            }
        }
        return null;
    }
}
