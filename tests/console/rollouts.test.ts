/** Tests the card of a stopped rollout in a browser. */
import { expect, test } from 'vitest'
import { openConsole } from '../support/browser.ts'
import { sets } from '../support/changes-rig.ts'
import { clusterOfFile } from '../support/cluster.ts'
import { patientClientOf } from '../support/odd-server.ts'
import { stopRollout } from '../support/stopped-rollout.ts'

const cluster = clusterOfFile({ members: 1 })

test('a stopped rollout shows all changes since the last good version as text, and the command that takes them back', async () => {
  const client = patientClientOf(cluster().urls)
  const { index } = await client.txn({ changes: sets({ '/app/a': '1' }) })
  await client.txn({ changes: sets({ '/app/a': 'typo' }), note: '<b>oops</b>' })
  await client.set('/app/greeting', 'hello')
  await stopRollout(client, 'web', ['/app'], index)
  const card = (await openConsole(cluster().urls[0], '#/rollouts')).getByRole('region', { name: 'web' })
  await card.getByText(`muster revert /app --to ${index}`).waitFor()
  expect(await card.getByRole('listitem').allTextContents()).toEqual([
    expect.stringMatching(/^\/app\/greetingby 127\.0\.0\.1/),
    expect.stringMatching(/^\/app\/a<b>oops<\/b>by 127\.0\.0\.1/),
  ])
  expect(await card.textContent()).not.toContain('newest author')
})
