// A server that answers slowly with its port, and closes gracefully at TERM, as Node.js's manual suggests.
const port = process.env.MUSTER_SERVICE_PORT
const server = require('node:http').createServer((request, response) => {
  request.resume().on('end', () => setTimeout(() => response.end(port), 50))
})
server.listen(port, '127.0.0.1')
process.once('SIGTERM', () => server.close())
