package io.github.payonce.spring;

import io.github.payonce.guard.GuardTesting;
import org.junit.jupiter.api.extension.AfterAllCallback;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.BeforeAllCallback;
import org.junit.jupiter.api.extension.BeforeEachCallback;
import org.junit.jupiter.api.extension.ExtensionContext;

/** Implements {@link WithStandInClaim}. */
final class StandInExtension implements BeforeAllCallback, AfterAllCallback, BeforeEachCallback, AfterEachCallback {
    private static final ExtensionContext.Namespace NAMESPACE = ExtensionContext.Namespace.create(StandInExtension.class);

    @Override
    public void beforeAll(ExtensionContext test) {
        beforeEach(test);
    }

    @Override
    public void afterAll(ExtensionContext test) {
        afterEach(test);
    }

    @Override
    public void beforeEach(ExtensionContext test) {
        test.getStore(NAMESPACE).put(test.getUniqueId(), GuardTesting.startStandIn());
    }

    @Override
    public void afterEach(ExtensionContext test) {
        if (test.getStore(NAMESPACE).remove(test.getUniqueId()) instanceof GuardTesting.StandIn standIn) {
            standIn.close();
        }
    }
}
