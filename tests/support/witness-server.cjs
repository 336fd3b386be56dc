// A server that prints what happens to it, and whether the store listed it at that moment.
const { readFileSync } = require('node:fs')
const { createServer } = require('node:http')

const { VALUE, FILE, STORE_URL, MUSTER_SERVICE_NAME, MUSTER_SERVICE_ID, MUSTER_SERVICE_PORT } = process.env
const file = () => (FILE ? ` ${readFileSync(FILE, 'utf8')}` : '')
const listing = () =>
  fetch(`${STORE_URL}/v2/keys/services/${MUSTER_SERVICE_NAME}/${MUSTER_SERVICE_ID}?quorum=true`).then(
    ({ ok }) => (ok ? 'listed' : 'unlisted'),
    () => 'alone',
  )

process.on('SIGHUP', () => console.log(`HUP${file()}`))
for (const signal of ['TERM', 'INT']) {
  process.on(`SIG${signal}`, async () => {
    process.stdout.write(`${signal} `)
    console.log(await listing())
    process.exit()
  })
}
void listing().then((state) => {
  console.log(`start ${VALUE}${file()} ${state}`)
  if (VALUE === 'fatal') process.exit(3)
  createServer(({ url }, response) =>
    url === '/crash' ? process.exit(7) : VALUE === 'hangs' || response.end(),
  ).listen(MUSTER_SERVICE_PORT ?? 0, '127.0.0.1')
})
