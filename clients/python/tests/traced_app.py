"""Sends requests with one tracer on, and prints what that tracer exported. test_other_libraries.py runs it. Nothing leaves the process."""

import os
import sys
import threading
from collections.abc import Callable
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any

exported: list[bytes] = []


class Collector(BaseHTTPRequestHandler):
    def do_PUT(self) -> None:
        exported.append(self.rfile.read(int(self.headers.get("Content-Length", 0))))
        self.send_response(200)
        self.send_header("Content-Length", "2")
        self.end_headers()
        self.wfile.write(b"{}")

    do_GET = do_POST = do_PUT


collector = ThreadingHTTPServer(("127.0.0.1", 0), Collector)
threading.Thread(target=collector.serve_forever, daemon=True).start()
ADDRESS = f"127.0.0.1:{collector.server_port}"


def start_opentelemetry() -> Callable[[], Any]:
    from opentelemetry import trace
    from opentelemetry.instrumentation.asyncpg import AsyncPGInstrumentor
    from opentelemetry.instrumentation.fastapi import FastAPIInstrumentor
    from opentelemetry.instrumentation.psycopg import PsycopgInstrumentor
    from opentelemetry.instrumentation.psycopg2 import Psycopg2Instrumentor
    from opentelemetry.sdk.trace import TracerProvider
    from opentelemetry.sdk.trace.export import SimpleSpanProcessor
    from opentelemetry.sdk.trace.export.in_memory_span_exporter import InMemorySpanExporter

    provider, exporter = TracerProvider(), InMemorySpanExporter()
    provider.add_span_processor(SimpleSpanProcessor(exporter))
    trace.set_tracer_provider(provider)
    for instrumentor in (AsyncPGInstrumentor, FastAPIInstrumentor, PsycopgInstrumentor, Psycopg2Instrumentor):
        instrumentor().instrument(skip_dep_check=True, **({} if instrumentor is FastAPIInstrumentor else {"enable_commenter": True}))
    return lambda: exported.extend(span.to_json().encode() for span in exporter.get_finished_spans())


def start_sentry() -> Callable[[], Any]:
    import sentry_sdk

    class Memory(sentry_sdk.transport.Transport):
        def capture_envelope(self, envelope: Any) -> None:
            exported.append(envelope.serialize())

    sentry_sdk.init(f"http://key@{ADDRESS}/1", transport=Memory, traces_sample_rate=1.0)
    return sentry_sdk.flush


def start_datadog() -> Callable[[], Any]:
    os.environ.update(DD_TRACE_AGENT_URL="http://" + ADDRESS, DD_DOGSTATSD_URL="udp://" + ADDRESS)
    for feature in ("INSTRUMENTATION_TELEMETRY", "REMOTE_CONFIGURATION", "CRASHTRACKING", "RUNTIME_METRICS"):
        os.environ[f"DD_{feature}_ENABLED"] = "false"
    import ddtrace

    ddtrace.patch(asyncpg=True, psycopg=True, fastapi=True, sqlalchemy=True, django=True)
    return ddtrace.tracer.shutdown


def main() -> None:
    """Starts the tracer before the tests import the libraries that it instruments, as a real application would."""
    flush = globals()["start_" + sys.argv[1]]()
    import unittest

    result = unittest.main("traced_cases", argv=["traced"], exit=False).result
    flush()
    sys.stdout.buffer.write(b"\n".join(exported))
    sys.exit(not result.wasSuccessful())


if __name__ == "__main__":
    main()
