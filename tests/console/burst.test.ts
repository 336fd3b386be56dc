/** Tests that each page with live updates is correct after a burst of changes, without reopening its event stream. */

import { expect, test } from 'vitest'
import { MusterClient } from '../../src/entry/client.ts'
import { openConsole } from '../support/browser.ts'
import { startCluster } from '../support/cluster.ts'
import { cases } from '../support/search.ts'

const INSTANCES = 10_000

test.for(['#/keys/services/a-mark', '#/services', '#/live'])(
  'the page %s stays current through a burst of writes without reopening its event stream',
  async (address) => {
    const { urls } = await startCluster({ members: 1 })
    await using writer = new MusterClient({ endpoints: [...urls], timeoutMs: 30_000 })
    const page = await openConsole(urls[0] ?? '', address)
    const shown = (name: string) => page.getByText(name).first()
    await expect
      .poll(async () => {
        await writer.set('/services/a-mark/before', '10.0.0.1:80')
        return shown('before').count()
      })
      .toBe(1)
    // The first may have come with a listing. This one can only come by the stream, which is then open.
    await writer.set('/services/a-mark/streamed', '10.0.0.3:80')
    await shown('streamed').waitFor()
    const streams: string[] = []
    page.on('request', (request) => {
      if (/v1\/events|wait=true/.test(request.url())) streams.push(request.url())
    })
    for (let round = 0; round < cases(10); round += 1) {
      const changes = Array.from({ length: INSTANCES }, (_, at) => {
        const key = `/services/s${Math.floor(at / 10)}/${at}`
        return { action: 'set', key, value: `10.${round}.${at >> 8}.${at & 255}:80` } as const
      })
      await writer.txn({ changes })
    }
    await writer.set('/services/a-mark/afterwards', '10.0.0.2:80')
    await shown('afterwards').waitFor()
    expect(streams).toEqual([])
  },
)
