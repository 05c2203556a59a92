package io.github.payonce.spring;

import io.github.payonce.guard.Classifier;
import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;
import org.springframework.transaction.annotation.Isolation;

/**
 * Runs a controller method once per idempotency key, and replays its response to every retry. The key is claimed after
 * filters, interceptors, validation and method security. The method may take a {@link io.github.payonce.guard.Claim}.
 *
 * <p>In the expressions, the root object is the HttpServletRequest, {@code #name} is a parameter and {@code @name} is a bean.
 */
@Documented
@Target({ElementType.METHOD, ElementType.ANNOTATION_TYPE})
@Retention(RetentionPolicy.RUNTIME)
public @interface Idempotent {
    /**
     * An expression for the caller's stable ID, or for a list of parts, such as <code>{&#64;tenants.current(), remoteUser}</code>.
     * Callers who share a scope can get each other's responses. The default is remoteUser, the user's name. With
     * Hibernate's multi-tenancy there is no default, because two tenants can have users of the same name.
     */
    String scope() default "";

    /** An expression for the key, instead of the Idempotency-Key header. */
    String key() default "";

    /**
     * An expression for what the key is for, as a map or a record of at most 2 kB, such as <code>{cart: #cart}</code>.
     * Unless the first attempt succeeds or calls Claim.release, the key is kept until a reconciler settles it.
     */
    String note() default "";

    /**
     * How a retry is compared with the first request: "raw" compares the body's bytes, and "json" compares the body as JSON, ignoring white space and
     * field order. Any other value is an expression, whose results are compared. The HTTP method, path and query must always match too.
     */
    String fingerprint() default "raw";

    /** A request without a key runs unguarded instead of being rejected. */
    boolean optional() default false;

    /**
     * The method runs in a Spring transaction that commits with the stored response. After a 5xx response, the transaction rolls back, and a retry
     * runs the method again. If the method may have written outside the transaction, the key is left in doubt instead.
     */
    boolean transaction() default false;

    /**
     * The isolation level of the method's transaction. Set it here rather than on a Transactional service that the method calls: once the transaction
     * has run a query, its level cannot change.
     */
    Isolation isolation() default Isolation.DEFAULT;

    /**
     * Makes the guard always commit the claim on its own pool, before the method's transaction begins. Has no effect on a method without a
     * transaction.
     *
     * <p>Without this option, the guard normally commits the claim in a separate transaction on the method's connection. In rare cases it only locks
     * the key while the method runs. Unlike a committed claim, that lock does not survive a crash.
     */
    boolean durableClaim() default false;

    /** Set this if the method checks Claim.recovered. The method may then run again for a key in doubt. */
    boolean recovers() default false;

    /**
     * A classifier, for APIs whose HTTP status does not show success or failure. The guard uses the bean of this type if there is one, and otherwise
     * creates an instance.
     */
    Class<? extends Classifier> classify() default Classifier.class;

    /** How long a stalled or crashed attempt may keep its key. Property placeholders are resolved. */
    String lease() default "60s";

    /** How long a response is replayed. Property placeholders are resolved. */
    String ttl() default "1d";

    /** How long a duplicate waits for the request that is running, before it gets 409. Property placeholders are resolved. */
    String waitFor() default "0s";

    /** The maximum size, in bytes, of a request body and of a stored response. */
    int limit() default 1 << 20;

    /** Additional response headers to store and replay. */
    String[] store() default {};
}
