package adoption;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.payonce.spring.Idempotent;
import jakarta.persistence.EntityManager;
import jakarta.persistence.EntityManagerFactory;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.springframework.orm.jpa.EntityManagerHolder;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RestController;

/** A transaction that has its snapshot can claim a key only with a lock, which would leave no note after a crash. */
class NoteAfterSnapshotTest {
    @Test
    void refusesToRunTheHandler() {
        Database database = Database.createWithGuard();
        Application.prepare(OrdersInTable.class, database.listProperties("spring.datasource"))
            .withUserConfiguration(NotedRoute.class)
            .withPropertyValues("spring.autoconfigure.exclude=", "spring.datasource.hikari.auto-commit=false",
                "spring.datasource.hikari.transaction-isolation=TRANSACTION_REPEATABLE_READ")
            .run(context -> {
                EntityManagerFactory factory = context.getBean(EntityManagerFactory.class);
                try (EntityManager inView = factory.createEntityManager()) {
                    TransactionSynchronizationManager.bindResource(factory, new EntityManagerHolder(inView));
                    inView.find(WaitTest.Invoice.class, 1); // Without auto-commit, this read takes the snapshot.
                    assertThat(new Client(context).send("/noted", "k", "{}").getStatus()).isEqualTo(500);
                } finally {
                    TransactionSynchronizationManager.unbindResource(factory);
                }
                assertThat(Logs.take()).contains("the note cannot be stored");
                assertThat(NotedRoute.CHARGES).hasValue(0);
                assertThat(database.count("guard.idempotency_keys")).isZero();
            });
    }

    @RestController
    static class NotedRoute {
        static final AtomicInteger CHARGES = new AtomicInteger();

        @PostMapping("/noted")
        @Idempotent(transaction = true, note = "{item: 'tea'}")
        public int charge() {
            return CHARGES.incrementAndGet();
        }
    }
}
