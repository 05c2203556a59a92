"""What the package must tell the guard's SQL, and in which order, for the SQL's rules to hold."""

import threading
from typing import Any
from unittest.mock import Mock, patch

import payonce
from payonce._claims.key import Key
from payonce._claims.row import RowClaim
from sqlalchemy import text
from support import LEASE, admin, await_renewal
from test_leases import EngineCase


class ClaimRuleTest(EngineCase):
    def test_release_by_a_retry_keeps_the_earlier_doubt(self) -> None:
        with self.assertRaises(ZeroDivisionError):
            self.run_job(lambda claim: claim.tx and 1 / 0, transaction=True, recovers=True)
        self.guard.run_sync("shop", self.key, None, payonce.Claim.release, recovers=True)
        self.assertRaises(payonce.InDoubtError, self.run_job, Mock())

    def test_ending_waits_for_an_extension_that_has_started(self) -> None:
        async def extend(claim: RowClaim, is_home: bool) -> None:
            started.set()
            awaited.wait(30)
            events.append("extended")

        async def commit(key: Key, *args: Any) -> Any:
            events.append("called")
            return await plain(key, *args)

        started, awaited, events, plain = threading.Event(), threading.Event(), [], Key.commit_apart
        with (
            patch.object(RowClaim, "_renew", extend),
            patch.object(Key, "commit_apart", commit),
            patch("payonce._claims.lease.sleep", side_effect=lambda seconds: awaited.set()),
        ):
            self.guard.run_sync("shop", self.key, None, lambda claim: started.wait(30), lease=LEASE)
        self.assertEqual(events[-2:], ["extended", "called"])

    def test_renewal_holds_the_key_for_only_one_lease(self) -> None:
        def work(claim: payonce.Claim) -> None:
            await_renewal(self.key)
            query = "SELECT lease_until - clock_timestamp() FROM guard.renewals WHERE key = %s"
            self.assertLessEqual(admin.execute(query, [self.key]).fetchone()[0].total_seconds(), LEASE)

        self.run_job(work, transaction=True, lease=LEASE)

    def test_every_kind_of_claim_checks_the_version(self) -> None:
        """The schema's version check always fails, as that of an older release would."""
        admin.execute(payonce.sql("older"))
        self.addCleanup(admin.execute, "DROP SCHEMA older CASCADE")
        admin.execute(
            """DROP FUNCTION older.require_version;
               CREATE FUNCTION older.require_version(int) RETURNS boolean STABLE LANGUAGE plpgsql
               AS $$ BEGIN RAISE 'too old'; END $$"""
        )
        with self.connect(isolation_level="REPEATABLE READ")() as locking:
            locking.execute(text("SELECT 1"))
            self.start(schema="older")
            for transaction in (False, True, locking):
                self.assertRaisesRegex(payonce.SetupError, "too old", self.run_job, Mock(), transaction=transaction)
