'use strict'
// Runs the README's Express examples. Their fake provider takes the money and then times out.

const assert = require('node:assert/strict')
const { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync } = require('node:fs')
const { tmpdir } = require('node:os')
const { test } = require('node:test')
const { admin, createKey, createSender, modules, startProgram } = require('./support')

const PROVIDER = `const payments = []
  const provider = {
    async charge (amount) {
      payments.push(amount)
      throw new DOMException('the provider timed out', 'TimeoutError')
    }
  }
  app.get('/payments', (req, res) => res.json(payments.length))
  app.use((error, req, res, next) => res.sendStatus(500))`

/** Returns a folder from which the examples' packages can be imported. `import` ignores NODE_PATH. */
function createProject (t) {
  const folder = mkdtempSync(`${tmpdir()}/payonce-`)
  t.after(() => rmSync(folder, { recursive: true }))
  mkdirSync(`${folder}/node_modules`)
  symlinkSync(`${__dirname}/..`, `${folder}/node_modules/payonce`)
  for (const name of ['express', 'pg']) symlinkSync(`${modules}/${name}`, `${folder}/node_modules/${name}`)
  return folder
}

for (const page of ['README.md', 'README.zh-CN.md']) {
  test(`each example of ${page} takes effect once`, async (t) => {
    const text = readFileSync(`${__dirname}/../${page}`, 'utf8')
    const [first, ...others] = [...text.matchAll(/```js\n([^]*?)```/g)].map((block) => block[1])
    const charging = first.replace('res.status(201)', 'await provider.charge(req.body.amount); $&').replace('app.listen', 'const server = $&')
    const url = await startProgram(t, ['--input-type=module', '-e', [charging, ...others, PROVIDER, "server.on('listening', () => console.log(server.address().port))"].join('\n')], createProject(t))
    await admin.query(`DROP TABLE IF EXISTS charges; ${text.match(/CREATE TABLE[^']*/)}`)
    for (const [path, summaries, payments, rows] of [
      ['/charges', ['500', '409 outcome_unknown', '409 outcome_unknown'], 1, 1],
      ['/credits', ['201', '201 replay', '201 replay'], 1, 2]
    ]) {
      const key = createKey()
      const send = () => createSender(url + path)(key, { headers: { 'X-User': 'alice' }, body: { amount: 5 } })
      assert.deepEqual([await send(), await send(), await send()], summaries)
      assert.deepEqual([await (await fetch(`${url}/payments`)).json(), (await admin.query('SELECT FROM charges')).rowCount], [payments, rows])
    }
  })
}
