// A server that prints each signal. On the first stop signal it closes its port, finishes a slow request, and exits.
const { createServer } = require('node:http')

// Longer than muster pauses a server for its script, so that a second signal would still find the server running.
const REQUEST_MS = 1500
const { PORT = 0, LISTEN_PID } = process.env

const server = createServer((_request, response) => response.end('served'))
let isStopping = false
for (const name of ['HUP', 'USR2']) process.on(`SIG${name}`, () => console.log(`got ${name}`))
for (const name of ['TERM', 'INT', 'QUIT']) {
  process.on(`SIG${name}`, () => {
    console.log(`got ${name}`)
    if (isStopping) return
    isStopping = true
    server.close()
    setTimeout(() => {
      console.log('finished')
      process.exit()
    }, REQUEST_MS)
  })
}
const address = LISTEN_PID === String(process.pid) ? { fd: 3 } : { host: '127.0.0.1', port: PORT }
server.listen(address, () => console.log(`serving ${process.pid} ${process.ppid}`))
