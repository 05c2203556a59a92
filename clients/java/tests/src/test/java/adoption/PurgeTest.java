package adoption;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.payonce.guard.GuardSql;
import java.sql.Connection;
import java.sql.SQLException;
import javax.sql.DataSource;
import org.junit.jupiter.api.Test;
import org.springframework.jdbc.datasource.DriverManagerDataSource;

/** Tests the cost of a purge, and the rights that it needs. */
class PurgeTest {
    @Test
    void staysLinearWhileASnapshotIsOpen() throws SQLException {
        long few = countIndexReads(3000);
        long many = countIndexReads(30_000);
        System.out.println("index entries: " + few + ", " + many);
        assertThat(few).isGreaterThanOrEqualTo(3000);
        assertThat(many).isLessThanOrEqualTo(12 * few).isLessThan(45_000);
    }

    @Test
    void worksForARoleThatMayCallOnlyPurgeExpired() throws SQLException {
        Database database = createWithExpiredKeys(1001);
        database.jdbc().execute("""
            CREATE ROLE %1$s_purger LOGIN PASSWORD 'secret'; GRANT USAGE ON SCHEMA guard TO %1$s_purger;
            GRANT EXECUTE ON FUNCTION guard.purge_expired TO %1$s_purger""".formatted(database.name()));
        DataSource purger = new DriverManagerDataSource(database.url(), database.name() + "_purger", "secret");
        assertThat(GuardSql.purge(purger, "guard")).isEqualTo(1001);
        assertThat(database.count("guard.idempotency_keys")).isOne();
    }

    private static long countIndexReads(int keys) throws SQLException {
        Database database = createWithExpiredKeys(keys);
        try (Connection backup = database.source().getConnection()) {
            backup.createStatement().execute("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1");
            assertThat(GuardSql.purge(database.source(), "guard")).isEqualTo(keys);
        }
        database.awaitConnections(0); // Sessions report their statistics when they end.
        return database.jdbc().queryForObject("SELECT sum(idx_tup_read) FROM pg_stat_user_indexes", Long.class);
    }

    /** Each key has another expiry time, early enough for the installation's check to read it. One more is live. */
    private static Database createWithExpiredKeys(int keys) {
        Database database = Database.createWithGuard();
        database.jdbc().execute("""
            SELECT guard.once('old', '0');
            INSERT INTO guard.idempotency_keys SELECT copy.*
              FROM guard.idempotency_keys AS k, generate_series(1, %d) AS i, jsonb_populate_record(k,
                   jsonb_build_object('key', i, 'expires_at', now() - make_interval(days => 9, secs => i))) AS copy
            """.formatted(keys));
        return database;
    }
}
