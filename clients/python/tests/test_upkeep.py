"""Installing for a role, checking an installation, and purging."""

import asyncio
import subprocess
import sys

import payonce
import psycopg
from sqlalchemy.engine import make_url
from support import URL, AppTest, admin, create_database, create_role, pass_time, wait_until, with_driver


def run_command(url: str, *arguments: str) -> subprocess.CompletedProcess[str]:
    command = [sys.executable, "-m", "payonce", *arguments, "--database-url", url]
    return subprocess.run(command, capture_output=True, text=True)


class UpkeepTest(AppTest):
    async def test_expired_keys_are_reported_and_purged(self) -> None:
        def expire_keys() -> None:
            admin.execute("DELETE FROM guard.idempotency_keys")
            admin.execute("SELECT guard.once('old', n::text) FROM generate_series(1, 1001) AS n")
            pass_time("1200 days")
            admin.execute("SELECT guard.once('new', '1')")

        expire_keys()
        [problem] = admin.execute("SELECT problem FROM guard.check_installation() WHERE code = 'not_purged'").fetchone()
        self.start(with_driver("asyncpg"))
        for check in (self.start_app, self.guard.check):
            with self.assertLogs("payonce") as logs:
                await check()
            self.assertIn("WARNING:payonce:" + problem, "".join(logs.output))
        self.assertEqual([await self.guard.purge(), self.guard.purge_sync()], [1001, 0])
        expire_keys()
        self.assertEqual(run_command(URL, "purge").stdout, "expired keys deleted: 1001\n")

    async def test_purge_is_linear_while_a_snapshot_is_open(self) -> None:
        def count_reads() -> int:
            others = "SELECT FROM pg_stat_activity WHERE datname = current_database() AND application_name = 'purge'"
            wait_until(lambda: not owner.execute(others).rowcount)  # a session reports its statistics when it ends
            query = "SELECT sum(idx_tup_read) FROM pg_stat_user_indexes WHERE relname = 'idempotency_keys'"
            return owner.execute(query).fetchone()[0]

        reads = []
        with create_database() as url, psycopg.connect(url, autocommit=True) as owner:
            owner.execute(payonce.sql())
            owner.execute(f"ALTER DATABASE {owner.info.dbname} SET DateStyle = 'SQL, DMY'")
            for count, driver in ((3000, "asyncpg"), (30000, "psycopg")):
                owner.execute("TRUNCATE guard.idempotency_keys")
                owner.execute("""
                    INSERT INTO guard.idempotency_keys (scope, key, request_path, request_hash, fence, created_at,
                        locked_at, lease_until, completed_at, expires_at, response_status)
                    SELECT 'old', n, 'POST /', sha256(''), 1, t, t, t, t, t + '1 day', 200
                      FROM generate_series(1, %s) AS n,
                           LATERAL (SELECT now() - make_interval(days => 9, secs => n)) AS s (t)
                """, [count])
                before = count_reads()
                with psycopg.connect(url) as backup:
                    backup.execute("SET TRANSACTION ISOLATION LEVEL REPEATABLE READ; SELECT 1")
                    self.start(make_url(with_driver(driver, url)).update_query_dict({"application_name": "purge"}))
                    self.assertEqual(await self.guard.purge(), count)
                await self.guard.close()
                await asyncio.sleep(0)
                reads.append(count_reads() - before)
        self.assertTrue(3000 <= reads[0] < reads[1] <= min(12 * reads[0], 1.5 * 30000), reads)

    async def test_role_that_may_only_call_purge_expired(self) -> None:
        with create_role() as role:
            admin.execute(f"REVOKE payonce_app FROM {role}; GRANT USAGE ON SCHEMA guard TO {role}")
            admin.execute("DELETE FROM guard.idempotency_keys; SELECT guard.once('old', '1')")
            pass_time("1200 days")
            self.start(make_url(URL).set(username=role, password=role))
            with self.assertRaises(psycopg.errors.InsufficientPrivilege):
                await self.guard.purge()
            admin.execute(f"GRANT EXECUTE ON FUNCTION guard.purge_expired TO {role}")
            self.assertEqual(await self.guard.purge(), 1)

    def test_overdue_notes_are_reported_and_fail_nothing(self) -> None:
        with create_role() as role, create_database() as url, psycopg.connect(url, autocommit=True) as owner:
            owner.execute(payonce.sql(role=role))
            owner.execute("SELECT guard.open_request_with_note('s', 'k', 'RUN', sha256(''), p_note => '{}')")
            self.assertEqual(run_command(url, "purge").stderr, "")
            owner.execute("UPDATE guard.idempotency_keys SET deadline = now() - interval '5 hours'")
            for command in ("check", "purge"):
                result = run_command(url, command)
                self.assertEqual((result.returncode, result.stderr.count("overdue for reconciling (1)")), (0, 1))
            owner.execute("DROP FUNCTION guard.check_installation")
            result = run_command(url, "purge")
        self.assertEqual((result.returncode, result.stdout), (0, "expired keys deleted: 0\n"))
        self.assertIn("could not look for keys", result.stderr)

    def test_member_without_access_is_told_the_step(self) -> None:
        with create_role() as role, create_database() as url:
            self.assertEqual(run_command(url, "install").returncode, 0)
            own = make_url(url).set(username=role, password=role).render_as_string(hide_password=False)
            result = run_command(own, "check")
        self.assertEqual(result.returncode, 1)
        self.assertIn("SELECT guard.grant_access('ROLE')", result.stderr)

    def test_own_role_and_open_grants(self) -> None:
        with create_role() as role, create_database() as url, psycopg.connect(url, autocommit=True) as owner:
            self.assertEqual(run_command(url, "install", "--role", role).returncode, 0)
            query = "SELECT has_function_privilege(%s, 'guard.renew_request'::regproc, 'EXECUTE')"
            allowed = [owner.execute(query, [name]).fetchone()[0] for name in (role, "payonce_app")]
            self.assertEqual(allowed, [True, False])
            owner.execute("GRANT USAGE ON SCHEMA guard TO PUBLIC; GRANT ALL ON ALL FUNCTIONS IN SCHEMA guard TO PUBLIC")
            result = run_command(url, "check")
        self.assertEqual((result.returncode, "error: " in result.stderr), (1, True))
        for name in ("", "a'b", "a\n", "$payonce$", "a" * 64):
            self.assertRaisesRegex(ValueError, "invalid role", payonce.sql, role=name)
