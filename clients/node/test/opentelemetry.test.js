'use strict'
// Tests the guard under OpenTelemetry. The instrumentation is set to copy each query object and to record its parameters.

const { test } = require('node:test')
const { context, trace } = require('@opentelemetry/api')
const { AsyncLocalStorageContextManager } = require('@opentelemetry/context-async-hooks')
const { PgInstrumentation } = require('@opentelemetry/instrumentation-pg')
const { InMemorySpanExporter, SimpleSpanProcessor, TracerProvider } = require('@opentelemetry/sdk-trace')

const exporter = new InMemorySpanExporter()
context.setGlobalContextManager(new AsyncLocalStorageContextManager().enable())
trace.setGlobalTracerProvider(new TracerProvider({ spanProcessors: [new SimpleSpanProcessor({ exporter })] }))
new PgInstrumentation({ addSqlCommenterCommentToQueries: true, enhancedDatabaseReporting: true }).enable()
const { checkTracer } = require('./traced')

test('routes work under OpenTelemetry, and no span holds a response', { timeout: 300000 }, (t) =>
  checkTracer(t, () => JSON.stringify(exporter.getFinishedSpans().map(({ name, attributes, events, status }) => [name, attributes, events, status]))))
