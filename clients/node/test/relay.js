'use strict'
// A relay to the tests' database that asks for a password itself, because that server may trust every local client.

const { once } = require('node:events')
const net = require('node:net')
const { Client } = require('pg')
const { connectionString } = require('./support')

/** @type {(type: string, body: string) => Buffer} */
const encodeMessage = (type, body) => Buffer.from([type.charCodeAt(0), 0, 0, 0, body.length + 4, ...Buffer.from(body)])

/**
 * Returns the host and port of a relay that accepts only the current password.
 * @param {import('node:test').TestContext} t @param {() => string} readPassword
 */
async function startPasswordRelay (t, readPassword) {
  const { host, port } = new Client({ connectionString })
  const relay = net.createServer((socket) => socket.on('error', () => {}).once('data', (startup) => {
    socket.write(encodeMessage('R', '\0\0\0\x03')) // AuthenticationCleartextPassword
    socket.once('data', (reply) => {
      if (String(reply.subarray(5, -1)) !== readPassword()) {
        return socket.end(encodeMessage('E', 'SFATAL\0C28P01\0Mpassword authentication failed\0\0'))
      }
      const server = net.connect(port, host).on('error', () => socket.destroy())
      server.write(startup)
      socket.pipe(server).pipe(socket)
    })
  })).listen(0, '127.0.0.1')
  t.after(() => { relay.close() })
  await once(relay, 'listening')
  return { host: '127.0.0.1', port: relay.address().port }
}

module.exports = { startPasswordRelay }
