'use strict'
// Tests the guard under Datadog's tracer. A local HTTP server plays the Datadog agent and collects the spans.

const { once } = require('node:events')
const { createServer } = require('node:http')
const { test } = require('node:test')

test("routes work under Datadog's tracer, and no span holds a response", { timeout: 300000 }, async (t) => {
  let received = ''
  const agent = createServer((req, res) => req.on('data', (part) => { received += part.toString('latin1') }).on('end', () => res.end('{}')))
  agent.on('connection', (socket) => socket.unref()).listen(0, '127.0.0.1').unref()
  await once(agent, 'listening')
  Object.assign(process.env, {
    DD_TRACE_AGENT_URL: `http://127.0.0.1:${agent.address().port}`,
    DD_INSTRUMENTATION_TELEMETRY_ENABLED: 'false',
    DD_REMOTE_CONFIGURATION_ENABLED: 'false',
    DD_CRASHTRACKING_ENABLED: 'false',
    DD_RUNTIME_METRICS_ENABLED: 'false'
  })
  // Turn off tracing of HTTP servers, or the tracer would trace the fake agent too.
  require('dd-trace').init({ flushInterval: 100, dbmPropagationMode: 'full', startupLogs: false }).use('http', { server: false })
  await require('./traced').checkTracer(t, () => received)
})
