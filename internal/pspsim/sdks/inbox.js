// inbox starts a shop's webhook endpoint, which responds to each webhook by calling answer(response). The test calls
// next() to get the received webhooks, oldest first.
const http = require('node:http')

module.exports = function inbox(address, answer) {
  const came = []
  const waiting = []
  const server = http.createServer((request, response) => {
    let body = ''
    request.setEncoding('utf8')
    request.on('data', part => { body += part })
    request.on('end', () => {
      answer(response)
      const next = waiting.shift()
      if (next) next({ headers: request.headers, body })
      else came.push({ headers: request.headers, body })
    })
  })
  const [host, port] = address.split(':')
  return new Promise(resolve => server.listen(Number(port), host, () => resolve({
    next: () => came.length > 0 ? Promise.resolve(came.shift()) : new Promise(heard => { waiting.push(heard) }),
    close: () => { server.close(); server.closeAllConnections() },
  })))
}
