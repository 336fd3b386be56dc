/** Tests `muster member remove --wait` against servers that refuse in a set order, whichever of them the command asks first. */
import { expect, test } from 'vitest'
import { NODE } from '../support/child.ts'
import { MUSTER } from '../support/commands.ts'
import { startOdd } from '../support/odd-server.ts'
import { startChild } from '../support/scratch.ts'

const STARTING = { errorCode: 301, message: 'During Leader Election', cause: 'this member does not serve yet: loading' }
const UNSETTLED = { code: 'MUSTER_MEMBERS_UNSETTLED', message: 'a member was connected a moment ago' }
const MEMBERS = [{ id: 'a1', name: 'a', peerURLs: ['http://a:2380'], clientURLs: [] }]

test.each([
  ['before', [STARTING, UNSETTLED]],
  ['after', [UNSETTLED, STARTING]],
])("--wait retries the cluster's refusal if a starting member refuses %s it", async (_, order) => {
  const refusals = [...order]
  const answer = ({ method }, response) => {
    if (method === 'GET') response.end(JSON.stringify({ members: MEMBERS }))
    else if (refusals.length > 0) response.writeHead(500).end(JSON.stringify(refusals.shift()))
    else response.writeHead(204).end()
  }
  const endpoints = [(await startOdd(answer)).url, (await startOdd(answer)).url].join()
  const words = `--endpoints ${endpoints} --no-sync --timeout 30s --total-timeout 30s member remove --wait 1m a1`
  const child = startChild(NODE, [MUSTER, ...words.split(' ')]).mayFail()
  expect((await child.exited).code, child.stderr).toBe(0)
  expect(child.stderr).toContain(`waiting: ${UNSETTLED.message}`)
})
