"""A guarded FastAPI handler that calls another one."""

import payonce
from fastapi import Request
from support import AppTest


class NestingTest(AppTest):
    async def test_inner_handler_gets_the_claim_only_while_the_outer_one_runs(self) -> None:
        @self.guard.route(scope="shop")
        async def update(request: Request, claim: payonce.Claim) -> str:
            return claim.key

        @self.route()
        async def update_partly(request: Request) -> list[str]:
            return [await update(request), await update(request=request)]

        await self.expect("201", "201 replay")
        self.assertEqual(self.body.decode(), f'["{self.key}","{self.key}"]')
        with self.assertRaisesRegex(RuntimeError, "called directly"):
            await update(None)
