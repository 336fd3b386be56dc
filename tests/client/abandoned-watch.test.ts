/** A watch whose reader takes one event and never comes back must not keep its process alive. */
import { expect, test } from 'vitest'
import { NODE } from '../support/child.ts'
import { startRig } from '../support/odd-server.ts'
import { startChild } from '../support/scratch.ts'

const CLIENT = new URL('../../src/client/client.ts', import.meta.url).href

test.each(['await client.close()', 'over.abort()'])('the process ends after %s', async (end) => {
  const { client, url } = await startRig()
  const { index } = await client.set('/a', '1')
  const program = `
    import { MusterClient } from ${JSON.stringify(CLIENT)}
    const client = new MusterClient({ endpoints: ['${url}'] })
    const over = new AbortController()
    const { value } = await client.watch('/a', { from: ${index}, signal: over.signal }).next()
    console.log(value.kind)
    ${end}`
  const child = startChild(NODE, ['--input-type=module', '--eval', program])
  expect(await child.exited).toMatchObject({ code: 0 })
  expect(child.stdout).toBe('event\n')
})
