"""Django turns psycopg's prepared statements off by default. The guard still prepares its claim."""

import uuid
from unittest.mock import patch

from django.db import connection
from django.http import HttpResponse
from support import count_writes
from test_django import ViewCase


class PreparingTest(ViewCase):
    def setUp(self) -> None:
        super().setUp()
        connection.close()
        self.addCleanup(connection.close)
        self.serve(lambda request: HttpResponse(status=201))

    def pay_and_count_prepared(self) -> int:
        before = count_writes(self.key)
        self.assertEqual([self.post(str(uuid.uuid4())) for _ in range(8)], ["201"] * 8)
        self.assertEqual(count_writes(self.key), before + 8)
        with connection.cursor() as cursor:
            cursor.execute("SELECT count(*) FROM pg_prepared_statements")
            return cursor.fetchone()[0]

    def test_claim_is_prepared_until_the_application_deallocates_it(self) -> None:
        self.assertEqual(self.pay_and_count_prepared(), 1)
        self.assertIsNone(connection.connection.prepare_threshold)
        connection.cursor().execute("DISCARD ALL")
        self.assertEqual(self.pay_and_count_prepared(), 0)

    def test_nothing_is_prepared_behind_a_pooler(self) -> None:
        with patch("psycopg.ConnectionInfo.backend_pid", 0):  # a pooler makes up the process ID
            self.assertEqual(self.pay_and_count_prepared(), 0)

    def test_explicit_setting_is_respected(self) -> None:
        with patch.dict(connection.settings_dict["OPTIONS"], prepare_threshold=None):
            self.assertEqual(self.pay_and_count_prepared(), 0)
