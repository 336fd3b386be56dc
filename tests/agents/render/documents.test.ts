/** Templates get documents with their lists, types and hidden names, and never a part of a transaction. */
import { expect, test } from 'vitest'
import { put } from '../../support/documents.ts'
import { eventually } from '../../support/eventually.ts'
import { startRenderRig } from '../../support/render-rig.ts'

test.for([
  ['{{toJSON (document "/app")}}', 'keys = ["/app"]', '{"z":1.10,"db":{"_id":7,"on":false},"l":["no",null],"e":{}}'],
  ['{{toYAML (document "/l")}}', 'prefix = "/app"\nkeys = ["/"]', '- no\n- ~'],
  ['{{range $name, $_ := document "/app"}}{{$name}} {{end}}', 'keys = ["/app"]', 'z db l e '],
  ['{{with document "/app/db"}}{{add ._id 1}}{{if .on}}!{{end}}{{end}}', 'keys = ["/app/db"]', '8'],
  ['{{toJSON (tree "/app/l")}} {{ls "/app"}}', 'keys = ["/app"]', '{"0":"no","1":"~"} [db l leader z]'],
])('%s', async ([source, toml, expected]) => {
  for (const isFollowed of [false, true]) {
    const rig = await startRenderRig()
    await put(rig.client, 'z: 1.10\ndb: {_id: 7, on: false}\nl: [no, ~]\ne: {}')
    await rig.client.set('/app/leader', 'x', { ttl: 60 })
    await rig.template('a', source, toml)
    if (isFollowed) rig.follow()
    await (isFollowed ? rig.agent.ready : rig.agent.once(rig.over.signal))
    expect(await rig.read('a')).toBe(expected)
  }
})

test('a document whose shape was not looked for is an error, and not text', async () => {
  const rig = await startRenderRig()
  await put(rig.client, 'l: [1]')
  await rig.template('a', '{{document "/app"}}', 'keys = ["/"]')
  expect(await rig.agent.once(rig.over.signal)).toBe(false)
  expect(rig.agent.problem).toContain('add it to the keys of the resource')
})

test('hidden names that come and go arrive with the rest of their transaction', async () => {
  const rig = await startRenderRig()
  await rig.template(
    'a',
    '{{toJSON (document "/app")}}\n',
    `keys = ["/app"]\nwait = "0s:0s"\ncheck_cmd = "cat {{.src}} >>${rig.path('seen')}"`,
  )
  rig.follow()
  const versions = ['{"_a":1}', '{"n":2,"_a":2,"_b":{"_c":2}}', '{"n":3}', '{"n":"3"}', '{"n":4,"_a":4}']
  for (const version of versions) {
    await put(rig.client, version, true)
    await eventually(version, async () => (await rig.read('a')) === `${version}\n`)
  }
  await rig.client.set('/app/_a', '5')
  await expect.poll(() => rig.read('seen')).toBe([...versions, '{"n":4,"_a":5}', ''].join('\n'))
  expect(rig.agent.resyncs).toBe(0)
})

test('with more hidden names than a stream can follow, the file stays and plain keys go on', async () => {
  const rig = await startRenderRig()
  await put(rig.client, JSON.stringify({ n: 1, l: Array(1000).fill({ _id: 1 }) }))
  await rig.template('a', '{{(document "/app").n}}', 'keys = ["/app"]')
  await rig.template('b', '{{getv "/app/n"}}', 'keys = ["/app"]')
  rig.follow()
  await expect.poll(() => rig.agent.problem).toContain('too many keys for one stream')
  await rig.client.set('/app/n', '2')
  await expect.poll(() => rig.read('b')).toBe('2')
  expect(await rig.read('a')).not.toBe('2')
})
