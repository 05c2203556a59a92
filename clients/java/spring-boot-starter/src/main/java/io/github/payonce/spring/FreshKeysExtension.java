package io.github.payonce.spring;

import java.sql.SQLException;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.BeforeEachCallback;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.springframework.test.context.junit.jupiter.SpringExtension;

/** Implements {@link WithFreshKeys}. It uses the guard's pool, because the test's transaction may hold the application's only connection. */
final class FreshKeysExtension implements BeforeEachCallback, AfterEachCallback {
    @Override
    public void beforeEach(ExtensionContext test) throws SQLException {
        findTemplate(test).resetKeys();
    }

    @Override
    public void afterEach(ExtensionContext test) {
        findTemplate(test).pools().closeIdleConnections();
    }

    private static GuardTemplate findTemplate(ExtensionContext test) {
        return SpringExtension.getApplicationContext(test).getBean(GuardTemplate.class);
    }
}
