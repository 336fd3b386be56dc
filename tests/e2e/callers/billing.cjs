// A server that answers slowly with its port, closes gracefully at TERM, and crashes at an order if its greeting is bad.
const port = process.env.MUSTER_SERVICE_PORT
const server = require('node:http').createServer((request, response) => {
  if (process.env.GREETING === 'fatal' && request.method === 'POST') process.exit(1)
  // The delay keeps requests in flight whenever the program is stopped.
  request.resume().on('end', () => setTimeout(() => response.end(port), 50))
})
server.listen(port, '127.0.0.1')
process.once('SIGTERM', () => server.close())
