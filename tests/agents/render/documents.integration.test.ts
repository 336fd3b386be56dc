/** Tests that templates receive documents with their lists, types and hidden keys, and never see part of a transaction. */
import { expect, test } from 'vitest'
import { parseConfdTemplate, renderText } from '../../../src/agents/render/render-text.ts'
import { put } from '../../support/documents.ts'
import { eventually } from '../../support/eventually.ts'
import { startRenderRig } from '../../support/render-rig.ts'

test.for([
  ['{{toJSON (document "/app")}}', 'keys = ["/app"]', '{"z":1.10,"db":{"_id":7,"on":false},"l":["no",null],"e":{}}'],
  ['{{with document "/app"}}{{.z}} {{gt .z 1}} {{toJSON .z}}{{end}}', 'keys = ["/app"]', '1.10 true 1.10'],
  ['{{toYAML (document "/l")}}', 'prefix = "/app"\nkeys = ["/"]', '- no\n- ~'],
  ['{{range $name, $_ := document "/app"}}{{$name}} {{end}}', 'keys = ["/app"]', 'z db l e '],
  ['{{with document "/app/db"}}{{add ._id 1}}{{if .on}}!{{end}}{{end}}', 'keys = ["/app/db"]', '8'],
  ['{{toJSON (tree "/app/l")}} {{ls "/app"}}', 'keys = ["/app"]', '{"0":"no","1":"~"} [db l leader z]'],
])('renders a stored document with the template %s', async ([source, toml, expected]) => {
  for (const isFollowed of [false, true]) {
    const rig = await startRenderRig()
    await put(rig.client, 'z: 1.10\ndb: {_id: 7, on: false}\nl: [no, ~]\ne: {}')
    await rig.client.set('/app/leader', 'x', { ttl: 60 })
    await rig.template('a', source, toml)
    if (isFollowed) rig.follow()
    await (isFollowed ? rig.agent.ready : rig.agent.renderOnce(rig.over.signal))
    expect(await rig.read('a')).toBe(expected)
  }
})

const JSON_TEXT = '{"v":1.10,"limit":2500000.5,"id":12345678901234567891,"n":2,"zero":0.0,"off":false,"none":null}'

/** With the fields of `JSON_TEXT` at the dot. */
function renderWithJson(source: string): Promise<string> {
  const resolver = { addresses: async () => [], services: async () => [] }
  const template = parseConfdTemplate('t', `{{with json (getv "/json")}}${source}{{end}}`)
  const keys = new Map(Object.entries({ '/json': JSON_TEXT, '/password': 'Zq9-secret' }))
  return renderText(template, keys, { env: {}, nowMs: () => 0, resolver, missingIsEmpty: false, utc: true })
}

test.for([
  ['{{.v}} {{.limit}} {{.id}} {{print .v .n}} {{.v | html}}', '1.10 2500000.5 12345678901234567891 1.10 2 1.10'],
  [
    '{{printf "%v %s %q %5v %.1f %03d %.0f" .v .v .v .v .n .n .id}}',
    '1.10 1.10 "1.10"  1.10 2.0 002 12345678901234567891',
  ],
  ['{{toJSON (map "a" .v)}} {{toYAML (map "a" .v)}} {{toJSON .none}}', '{"a":1.10} a: 1.10 null'],
  ['{{eq .v 1.1}} {{eq .n 2}} {{eq .n 2.0}} {{lt .v .n}} {{ne .n .v}} {{not .zero}}', 'true true true true true true'],
  ['{{mul .n 3}} {{index (seq 0 .n) .n}} {{printf "%*d" .n 1}}', '6 2  1'],
  ['{{if .typo}}a{{end}}{{with .typo.deep}}b{{end}}{{range .typo}}c{{end}}{{$x := .typo}}{{not $x}}', 'true'],
  [
    '{{eq .typo "a"}} {{eq .typo nil}} {{ne .none 1}} {{or .typo "b"}} {{.none | and 1 | not}}',
    'false true true b true',
  ],
  ['{{default 5 .typo}} {{.none | default "a"}} {{default 5 .zero}} {{default true .off}}', '5 a 0.0 false'],
])('renders JSON values as expected in %s', async ([source, expected]) => {
  expect(await renderWithJson(source)).toBe(expected)
})

test.for([
  '.typo',
  '.none',
  '.typo.deep',
  'index . "typo"',
  'or .typo .none',
  'print .typo',
  'println .none',
  '.typo | printf "%s"',
  'printf "%v" (map "a" .typo)',
  'urlquery .typo',
  'toJSON .typo',
  'toYAML (map "a" .typo)',
  'join .typo ","',
  'toUpper .typo',
])('fails to print a missing or null value in %s', async (pipeline) => {
  await expect(renderWithJson(`{{${pipeline}}}`)).rejects.toThrow('the value is missing or null')
})

test.for(['base64Decode "/w=="', 'slice "é" 1', 'add .id 1', 'add .v 1'])(
  '%s fails instead of returning an inexact result',
  (pipeline) => expect(renderWithJson(`{{${pipeline}}}`)).rejects.toMatchObject({ code: 'MUSTER_TEMPLATE_FAILED' }),
)

test.for(['{{atoi $p}}', '{{parseBool $p}}', '{{json $p}}', '{{range $p}}{{end}}', '{{printf "%d" $p}}'])(
  'the error for %s does not reveal the value',
  (action) =>
    expect(renderWithJson(`{{$p := getv "/password"}}${action}`)).rejects.toMatchObject({
      code: 'MUSTER_TEMPLATE_FAILED',
      message: expect.not.stringContaining('Zq9'),
    }),
)

test("`document` fails for a path that is not listed in the resource's keys", async () => {
  const rig = await startRenderRig()
  await put(rig.client, 'l: [1]')
  await rig.template('a', '{{document "/app"}}', 'keys = ["/"]')
  expect(await rig.agent.renderOnce(rig.over.signal)).toBe(false)
  expect(rig.agent.problem).toContain('add it to the keys of the resource')
})

test('added and removed hidden keys are rendered together with the rest of their transaction', async () => {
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

test('a document with too many hidden keys for one stream stops updating, but other templates continue', async () => {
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
