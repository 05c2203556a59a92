package io.github.payonce.spring;

import com.zaxxer.hikari.HikariDataSource;
import io.github.payonce.guard.Transaction;
import java.sql.Connection;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import javax.sql.DataSource;
import org.springframework.beans.BeanWrapperImpl;
import org.springframework.context.ApplicationContext;
import org.springframework.util.ClassUtils;

/** Detects whether an application has tenants, and checks their databases. It uses reflection so that JPA and Hibernate are not dependencies. */
final class Tenants {
    private static final List<String> HIBERNATE_SETTINGS = List.of("hibernate.multi_tenant_connection_provider", "hibernate.tenant_identifier_resolver");
    private static final List<String> HIBERNATE_BEANS = List.of(
        "org.hibernate.engine.jdbc.connections.spi.MultiTenantConnectionProvider", "org.hibernate.context.spi.CurrentTenantIdentifierResolver");
    private static final String IDENTIFY_DATABASE = "SELECT system_identifier || ' ' || pg_catalog.current_database() FROM pg_catalog.pg_control_system()";

    /** The evidence that the application has tenants, such as "a routing DataSource", for use in a warning. Null if there is none. */
    private final String sign;
    private final boolean areInHibernate;
    private final Set<List<String>> matched = ConcurrentHashMap.newKeySet();

    Tenants(ApplicationContext context, ClaimPools pools) {
        areInHibernate = usesHibernateTenants(context);
        sign = areInHibernate ? "Hibernate's multi-tenancy" : pools.isRouting() ? "a routing DataSource" : null;
    }

    boolean areInHibernate() {
        return areInHibernate;
    }

    String sign() {
        return sign;
    }

    /**
     * Throws if a tenant's transaction and the guard's pool use different databases, because the claim would then protect nothing. The check runs
     * only if their JDBC URLs differ, and is not repeated for a pair of URLs that has passed.
     */
    void requireSameDatabase(Transaction transaction, Connection tx, DataSource claims) throws SQLException {
        if (sign == null) {
            return;
        }
        String address = String.valueOf(tx.getMetaData().getURL());
        List<String> pair = List.of(address, String.valueOf(claims instanceof HikariDataSource pool ? pool.getJdbcUrl() : null));
        if (!address.equals(pair.get(1)) && !matched.contains(pair)) {
            boolean wasIdle = !transaction.hasEarlierWork(tx);
            try (Connection own = claims.getConnection()) {
                if (!identify(own).equals(identify(tx))) {
                    throw new SQLException("this tenant's transaction is in another database than the guard's pool; "
                        + "for a database per tenant, use an AbstractRoutingDataSource of HikariCP pools", "0A000");
                }
            }
            if (wasIdle) {
                tx.rollback(); // End the transaction that the check opened, so that this request starts in the same state as later ones.
            }
            matched.add(pair);
        }
    }

    static String identify(Connection db) throws SQLException {
        try (Statement statement = db.createStatement(); ResultSet row = statement.executeQuery(IDENTIFY_DATABASE)) {
            row.next();
            return row.getString(1);
        }
    }

    private static boolean usesHibernateTenants(ApplicationContext context) {
        return HIBERNATE_BEANS.stream().anyMatch(type -> !listBeans(context, type).isEmpty())
            || listBeans(context, "org.springframework.orm.jpa.AbstractEntityManagerFactoryBean").stream().anyMatch(factory ->
                new BeanWrapperImpl(factory).getPropertyValue("jpaPropertyMap") instanceof Map<?, ?> settings
                    && HIBERNATE_SETTINGS.stream().anyMatch(settings::containsKey));
    }

    private static List<?> listBeans(ApplicationContext context, String type) {
        ClassLoader loader = context.getClassLoader();
        return ClassUtils.isPresent(type, loader)
            ? List.copyOf(context.getBeansOfType(ClassUtils.resolveClassName(type, loader), false, false).values()) : List.of();
    }
}
