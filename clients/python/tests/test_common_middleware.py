"""Guarded routes beside tracing, compression, CORS and sessions, none of which needs a marker."""

import gzip
import sys
from pathlib import Path
from typing import Any

from django.http import HttpRequest, HttpResponse
from django.test import Client, override_settings
from fastapi import Request, Response
from fastapi.middleware.cors import CORSMiddleware
from fastapi.middleware.gzip import GZipMiddleware
from support import AppTest, summarize
from test_django import ViewCase

sys.path.append(str(Path(sys.prefix, "extra")))  # where install-needs.sh puts the tracer
BODY = b"order " * 200
ORIGINS = ["https://first.test", "https://retry.test"]
# The handler's status, and what the first request and its retry get.
ENDINGS = [(201, "201", "201 replay"), (303, "303", "303 replay"), (402, "402", "402 replay")]
ENDINGS += [(429, "429", "409 outcome_unknown"), (500, "500", "409 outcome_unknown")]


def start_tracing() -> tuple[Any, Any]:
    from opentelemetry.sdk.trace import TracerProvider
    from opentelemetry.sdk.trace.export import SimpleSpanProcessor
    from opentelemetry.sdk.trace.export.in_memory_span_exporter import InMemorySpanExporter

    provider, exporter = TracerProvider(), InMemorySpanExporter()
    provider.add_span_processor(SimpleSpanProcessor(exporter))
    return provider, exporter


def list_traced_statuses(exporter: Any) -> list[str]:
    spans = [span for span in exporter.get_finished_spans() if span.kind.name == "SERVER"]
    return [str(span.attributes["http.status_code"]) for span in spans]


class FastAPITest(AppTest):
    async def test_first_response_and_retry_pass_all_middleware(self) -> None:
        from opentelemetry.instrumentation.fastapi import FastAPIInstrumentor

        async def keep_session(request: Request, call_next: Any) -> Response:
            response = await call_next(request)
            response.set_cookie("session", request.headers["origin"][8:])
            return response

        for status, *summaries in ENDINGS:
            with self.subTest(status):
                self.start()
                self.route()(lambda: Response(BODY, status))  # noqa: B023
                self.app.middleware("http")(keep_session)
                self.app.add_middleware(GZipMiddleware)
                self.app.add_middleware(CORSMiddleware, allow_origins=ORIGINS)
                provider, exporter = start_tracing()
                FastAPIInstrumentor.instrument_app(self.app, tracer_provider=provider)
                await self.post(origin=ORIGINS[0], accept_encoding="gzip")
                self.assertEqual(gzip.decompress(self.body), BODY)
                await self.expect(summaries[1], origin=ORIGINS[1])
                self.assertEqual(self.body == BODY, "replay" in summaries[1])
                self.assertIn(("access-control-allow-origin", ORIGINS[1]), self.headers)
                cookies = [value.partition(";")[0] for name, value in self.headers if name == "set-cookie"]
                self.assertEqual(cookies, ["session=retry.test"])
                self.assertEqual(list_traced_statuses(exporter), [summary[:3] for summary in summaries])
                await self.guard.close()


class DjangoTest(ViewCase):
    def test_first_response_and_retry_pass_all_middleware(self) -> None:
        from opentelemetry.instrumentation.django import DjangoInstrumentor

        def pay(request: HttpRequest) -> HttpResponse:
            request.session["has_paid"] = True
            return HttpResponse(BODY, status=status)

        middleware = ["corsheaders.middleware.CorsMiddleware", "django.middleware.gzip.GZipMiddleware"]
        middleware += ["django.contrib.sessions.middleware.SessionMiddleware", "payonce.django.Middleware"]
        sessions = "django.contrib.sessions.backends.signed_cookies"
        override = override_settings(MIDDLEWARE=middleware, CORS_ALLOWED_ORIGINS=ORIGINS, SESSION_ENGINE=sessions)
        override.enable()
        self.addCleanup(override.disable)
        provider, exporter = start_tracing()
        DjangoInstrumentor().instrument(tracer_provider=provider, skip_dep_check=True)
        self.addCleanup(DjangoInstrumentor().uninstrument)
        self.serve(pay, transaction=False)
        for status, *summaries in ENDINGS:
            with self.subTest(status):
                exporter.clear()
                client = Client(HTTP_IDEMPOTENCY_KEY=f"{self.key}-{status}")
                first = client.post("/", HTTP_ORIGIN=ORIGINS[0], HTTP_ACCEPT_ENCODING="gzip")
                retry = client.post("/", HTTP_ORIGIN=ORIGINS[1])
                self.assertEqual((gzip.decompress(first.content), "sessionid" in first.cookies), (BODY, status != 500))
                summary = summarize(retry.status_code, "Idempotency-Replayed" in retry, retry.content)
                self.assertEqual((summary, retry.content == BODY), (summaries[1], "replay" in summaries[1]))
                self.assertEqual(retry["Access-Control-Allow-Origin"], ORIGINS[1])
                self.assertEqual(list_traced_statuses(exporter), [summary[:3] for summary in summaries])
