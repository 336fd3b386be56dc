/** Tests resetting a relay in the middle of a half-close. */
import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import { Relay } from '../../../src/agents/ambassador/relay.ts'
import { eventually } from '../../support/eventually.ts'

/** Both ends of one connection. */
async function pair(): Promise<{ readonly near: Socket; readonly far: Socket }> {
  const server = createServer({ allowHalfOpen: true }).listen(0, '127.0.0.1')
  await once(server, 'listening')
  const far = connect({ host: '127.0.0.1', port: (server.address() as AddressInfo).port, allowHalfOpen: true })
  const [[near]] = (await Promise.all([once(server, 'connection'), once(far, 'connect')])) as [[Socket], unknown]
  server.close()
  for (const socket of [near, far]) {
    socket.on('error', () => {})
    onTestFinished(() => void socket.destroy())
  }
  return { near, far }
}

test.each(['consumer', 'instance'] as const)(
  'a reset while the half-close of the %s is being forwarded closes both sockets',
  async (who) => {
    const sides = { consumer: await pair(), instance: await pair() }
    const relay = new Relay(sides.consumer.near, sides.instance.near)
    let isOver = false
    void relay.ended.then(() => {
      isOver = true
    })
    // By the next tick the other side has begun to shut down, and the system has not said yet that it is done.
    sides[who].near.once('end', () => process.nextTick(() => relay.reset()))
    sides[who].far.end('last words')
    await eventually('the relay to end', () => isOver)
    expect([sides.consumer.near.closed, sides.instance.near.closed]).toEqual([true, true])
  },
)
