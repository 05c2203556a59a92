package adoption;

import io.github.payonce.spring.Idempotent;
import jakarta.persistence.Entity;
import jakarta.persistence.EntityManager;
import jakarta.persistence.GeneratedValue;
import jakarta.persistence.GenerationType;
import jakarta.persistence.Id;
import jakarta.persistence.PersistenceContext;
import jakarta.persistence.Table;
import java.util.Map;
import java.util.Objects;
import javax.sql.DataSource;
import org.hibernate.context.spi.CurrentTenantIdentifierResolver;
import org.hibernate.engine.jdbc.connections.spi.AbstractDataSourceBasedMultiTenantConnectionProviderImpl;
import org.hibernate.engine.jdbc.connections.spi.MultiTenantConnectionProvider;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Import;
import org.springframework.http.ResponseEntity;
import org.springframework.orm.jpa.LocalContainerEntityManagerFactoryBean;
import org.springframework.orm.jpa.persistenceunit.PersistenceManagedTypes;
import org.springframework.orm.jpa.vendor.HibernateJpaVendorAdapter;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.web.bind.annotation.ModelAttribute;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RequestMapping;
import org.springframework.web.bind.annotation.RequestParam;
import org.springframework.web.bind.annotation.RestController;

/**
 * Stores orders through Hibernate, with a schema for each tenant. The schema is selected by Hibernate's connection
 * provider, not by the application's DataSource.
 */
@Configuration(proxyBeanMethods = false)
@Import({HibernateTenants.Rows.class, HibernateTenants.Renaming.class})
class HibernateTenants {
    /** A separate database for the tenant globex. If source is null, globex uses the application's database. */
    record OtherDatabase(DataSource source) { }

    @Bean
    LocalContainerEntityManagerFactoryBean entityManagerFactory(DataSource application, OtherDatabase other) {
        CurrentTenantIdentifierResolver<String> resolver = new CurrentTenantIdentifierResolver<>() {
            @Override
            public String resolveCurrentTenantIdentifier() {
                return Objects.requireNonNullElse(Tenant.find(), "public");
            }

            @Override
            public boolean validateExistingCurrentSessions() {
                return false;
            }
        };
        MultiTenantConnectionProvider<String> provider = new AbstractDataSourceBasedMultiTenantConnectionProviderImpl<>() {
            @Override
            protected DataSource selectAnyDataSource() {
                return application;
            }

            @Override
            protected DataSource selectDataSource(String tenant) {
                return new TenantsTest.SchemaSetter(tenant.equals("globex") && other.source() != null ? other.source() : application);
            }
        };
        LocalContainerEntityManagerFactoryBean factory = new LocalContainerEntityManagerFactoryBean();
        factory.setDataSource(application);
        factory.setJpaVendorAdapter(new HibernateJpaVendorAdapter());
        factory.setManagedTypes(PersistenceManagedTypes.of(Row.class.getName()));
        factory.setJpaPropertyMap(Map.of("hibernate.multi_tenant_connection_provider", provider, "hibernate.tenant_identifier_resolver", resolver));
        return factory;
    }

    @Entity
    @Table(name = "orders")
    static class Row {
        @Id
        @GeneratedValue(strategy = GenerationType.IDENTITY)
        Integer id;
        String item;
    }

    static class Rows implements Orders {
        @PersistenceContext
        private EntityManager entities;

        @Override
        @Transactional
        public void add(String item) {
            Row row = new Row();
            row.item = item;
            entities.persist(row);
        }
    }

    @RestController
    @RequestMapping("/rename")
    static class Renaming {
        @PersistenceContext
        private EntityManager entities;

        @ModelAttribute("row")
        public Row loadAndChange(@RequestParam String to) {
            Row row = entities.createQuery("FROM HibernateTenants$Row ORDER BY id", Row.class).getResultList().get(0);
            row.item = to;
            return row;
        }

        @PostMapping
        @Idempotent(scope = "{@tenants.current(), remoteUser}", transaction = true, durableClaim = true)
        public ResponseEntity<Void> rename(@ModelAttribute(name = "row", binding = false) Row row) {
            return ResponseEntity.status(row.item.equals("decline") ? 402 : 200).build();
        }
    }
}
