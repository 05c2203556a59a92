'use strict'
// This script stands in for your application. It reads one withdrawal per line of standard input, as JSON. It queues a
// job for each, and prints the job's result.

const { createInterface } = require('node:readline')
const { Queue, QueueEvents } = require('bullmq')

async function main () {
  const options = { connection: { url: process.env.REDIS_URL } }
  const queue = new Queue('payouts', options).setMaxListeners(0) // each awaited job adds a listener
  const events = new QueueEvents('payouts', { ...options, lastEventId: '0' }) // read from the start, to miss no result
  const printed = []
  for await (const line of createInterface({ input: process.stdin })) {
    const withdrawal = JSON.parse(line)
    const job = await queue.add('payout', withdrawal)
    printed.push(job.waitUntilFinished(events)
      .catch((error) => ({ parked: error.message }))
      .then((result) => console.log(JSON.stringify({ id: withdrawal.id, ...result }))))
  }
  await Promise.all(printed)
  await Promise.all([queue.close(), events.close()])
}

main()
