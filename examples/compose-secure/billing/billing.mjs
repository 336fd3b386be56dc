/** A billing service that asks the shop for its product. It knows nothing of muster, and reads its settings from the environment. */
import { createServer } from 'node:http'
import { hostname } from 'node:os'

const { SHOP_URL, PRICE = '10' } = process.env
// A program that checks its settings at the start lets muster refuse a bad change before any request meets it.
if (!/^\d+$/.test(PRICE)) throw new RangeError(`the price must be a whole number, not "${PRICE}"`)

async function answer(path) {
  switch (path) {
    case '/': {
      const response = await fetch(`${SHOP_URL}/product`, { signal: AbortSignal.timeout(5000) })
      const product = await response.text()
      if (!response.ok) throw new Error(`status ${response.status}`)
      return [200, `billing ${hostname()} charges ${PRICE} for ${product}\n`]
    }
    case '/price':
      return [200, PRICE]
    // It must not call the shop. Each service would wait for the other to be listed first.
    case '/health':
      return [200, 'healthy\n']
    default:
      return [404, 'not found\n']
  }
}

// Longer than the 90 seconds for which Traefik keeps an idle connection, so that the proxy is the one that closes it.
const server = createServer({ keepAliveTimeout: 120_000 }, async (request, response) => {
  const [status, text] = await answer(request.url).catch((error) => [
    502,
    `the shop does not answer: ${error.message}\n`,
  ])
  response.writeHead(status, { 'content-type': 'text/plain; charset=utf-8' }).end(text)
}).listen(8080)

process.once('SIGTERM', () => server.close())
