/** Tests how `muster import` affects the history of a real cluster. */
import { expect, onTestFinished, test } from 'vitest'
import { MusterClient } from '../../../src/client/client.ts'
import { planThree } from '../../support/comebacks.ts'
import { shellFor } from '../../support/muster-shell.ts'

function clientOf({ url }: { readonly url: string }): MusterClient {
  const client = new MusterClient({ endpoints: [url] })
  onTestFinished(() => client.close())
  return client
}

test('importing an export, or a prefix of another cluster, preserves the history of other keys', async () => {
  const [here, there] = [await planThree(), await planThree()]
  await Promise.all([here.start(), there.start()])
  const [client, other] = [clientOf(here.members[0]), clientOf(there.members[0])]
  const { shell } = await shellFor(here.members[0].url)
  const { index } = await client.set('/other', 'x')
  await client.set('/app/a', '1')
  await other.advanceIndex(500_000)
  await other.create('/queue', 'job')
  const script = `
    muster export --prefix /app -o app.jsonl; muster export -o all.jsonl; muster set /app/a 2
    muster import app.jsonl; muster set /app/a 3; muster import all.jsonl
    muster import --from ${there.members[0].url} --prefix /queue --once`
  const run = shell(script)
  expect((await run.exited).code, run.stderr).toBe(0)
  expect((await client.get('/app/a')).value).toBe('1')
  expect((await client.poll('/other', { waitIndex: index })).event?.node.value).toBe('x')
  expect((await client.create('/queue', 'next')).index).toBeGreaterThan(500_001)
})
