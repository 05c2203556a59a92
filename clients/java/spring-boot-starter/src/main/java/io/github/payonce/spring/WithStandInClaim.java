package io.github.payonce.spring;

import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Inherited;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;
import org.junit.jupiter.api.extension.ExtendWith;

/**
 * On a JUnit test or test class: guarded methods run with a stand-in claim, and need no key, scope or PostgreSQL.
 * Nothing is de-duplicated. It applies to the whole process, so tests of the real guard must not run in parallel.
 */
@Documented
@Inherited
@Target({ElementType.TYPE, ElementType.METHOD})
@Retention(RetentionPolicy.RUNTIME)
@ExtendWith(StandInExtension.class)
public @interface WithStandInClaim {
}
