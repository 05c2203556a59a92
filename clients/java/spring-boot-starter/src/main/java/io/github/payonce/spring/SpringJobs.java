package io.github.payonce.spring;

import io.github.payonce.guard.GuardTesting;
import io.github.payonce.guard.Job;
import io.github.payonce.guard.Jobs;
import io.github.payonce.guard.Json;
import io.github.payonce.guard.RunOptions;
import io.github.payonce.guard.RunResult;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;
import javax.sql.DataSource;
import org.springframework.context.ApplicationContext;
import org.springframework.transaction.annotation.Isolation;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.util.ClassUtils;

/** Runs jobs with the application's transaction manager and JSON mapper. */
final class SpringJobs extends Jobs {
    private final GuardTemplate template;
    /** By the option transaction. */
    private final Map<Boolean, WorkSetup> setups = new ConcurrentHashMap<>();

    SpringJobs(GuardTemplate template) {
        super(null);
        this.template = template;
        json = template.context().getBeanProvider(Json.class).getIfAvailable(() -> findMapper(template.context()));
    }

    @Override
    public <T, E extends Exception> RunResult<T> run(Object scope, String key, Object arguments, Class<T> type, RunOptions options, Job<T, E> job)
            throws E {
        return super.run(scope, key, arguments, type, options, job == null ? null : claim -> {
            T result = job.run(claim);
            if (options.hasTransaction() && template.dataSource() != null) {
                SpringTransaction.findCurrent().flushEntities(); // A violated constraint is the job's own exception.
            }
            return result;
        });
    }

    @Override
    protected Setup prepare(RunOptions options) {
        WorkSetup setup = setups.computeIfAbsent(options.hasTransaction(),
            transaction -> new WorkSetup(template, "GuardTemplate.run", transaction, Isolation.DEFAULT));
        if (!options.hasTransaction() && TransactionSynchronizationManager.isActualTransactionActive()
                && !NestedTestTransaction.isInTest(template.dataSource())) {
            setup.warnOnce("it was called inside a transaction, and stores its result before that commits; if the job writes rows, "
                + "a rollback loses them for good, so give it the option transaction");
        }
        DataSource pool = GuardTesting.isStandInActive() ? null : setup.findPool();
        return new Setup(setup.newGuard(pool), setup.newTransaction(pool), setup.needsDurableClaim(true), template.waiters().allowJob(options.waitTime()));
    }

    /** Returns null if the application has no single mapper of Jackson 3 or 2. */
    private static Json findMapper(ApplicationContext context) {
        ClassLoader loader = context.getClassLoader();
        return Stream.of("tools.jackson.databind.json.JsonMapper", "com.fasterxml.jackson.databind.ObjectMapper")
            .filter(type -> ClassUtils.isPresent(type, loader))
            .map(type -> context.getBeanProvider(ClassUtils.resolveClassName(type, loader)).getIfUnique())
            .filter(Objects::nonNull).findFirst().map(Json::ofJackson).orElse(null);
    }
}
