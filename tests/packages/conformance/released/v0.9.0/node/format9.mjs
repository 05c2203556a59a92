// Serves the checkout that 0.9.0 printed. Do not adapt this program to later versions.
import pg from 'pg'
import { Guard, Verdict } from 'payonce'
import { app, finishPayments } from './checkout.mjs'

const pool = new pg.Pool({ connectionString: process.env.DATABASE_URL })
const guard = new Guard({ settingsFrom: pool, htmlRefusals: false })

app.post('/json-only', guard.express({ scope: () => 'shop' }), (req, res) => res.sendStatus(404))
app.post('/reconcile', async (req, res) => res.json(await finishPayments()))
app.post('/reconcile-blindly', async (req, res) => {
  const unpaid = () => Verdict.unpaid({ status: 402, body: {} })
  res.json((await guard.reconcile(pool, () => [], unpaid, { match: { kind: 'checkout' } })).contradicted)
})
app.listen(Number(process.env.PORT), '127.0.0.1')
