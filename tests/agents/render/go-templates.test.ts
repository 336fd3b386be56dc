/**
 * Tests that templates produce the same output as in Go. `go-templates.json` holds the output of Go 1.19 with confd's functions. It was
 * recorded once, so Go is not needed here.
 */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { parseConfdTemplate, renderText } from '../../../src/agents/render/render-text.ts'

interface Recorded {
  readonly name: string
  readonly template: string
  /** What Go printed; missing: it refused. */
  readonly output?: string
  /** Why it refused. */
  readonly error?: string
}

const { keys, cases } = JSON.parse(readFileSync(join(import.meta.dirname, 'go-templates.json'), 'utf8')) as {
  readonly keys: Readonly<Record<string, string>>
  readonly cases: readonly Recorded[]
}
const KEYS = new Map(Object.entries(keys))
/** The clock of the recording. Its zone was UTC. */
const NOW_MS = Date.UTC(2026, 0, 5, 15, 4, 9, 120)

/** The intended differences, which docs/render.md lists. Each turns what Go printed into what we print. */
const OTHER_OUTPUT: Readonly<Record<string, (printed: string) => string>> = {
  // confd finds next to nothing in the root.
  ls: () => '[api readme web] [api readme web] [a b c] [a] [app html json myapp services special top upstream] [] []',
  lsdir: () => '[api web] [api web] [] [app json myapp services special upstream] [database]',
  'random 37': (printed) => printed.repeat(4),
  // Numbers of JSON print as they were written.
  'print lists and maps': asWritten,
  'range map': asWritten,
  'json fields': asWritten,
  'json array': asWritten,
  'random 5': asWritten,
  // They also take part in arithmetic, which does not wrap around.
  'error: json number to int': () => '8081',
  arithmetic: (printed) => printed.replace('-9223372036854775808', '9223372036854775808'),
}

/** Go prints a placeholder for a missing value, and we fail. With that placeholder as its default, the output has to be Go's. */
const WITH_DEFAULT: Readonly<Record<string, readonly [from: string, to: string]>> = {
  'print bools and nil': ['print nil', 'print (default "<nil>" nil)'],
  dollar: ['{{$}}', '{{default "<no value>" $}}'],
  block: ['{{.}}', '{{default "<no value>" .}}'],
  index: ['"no"}}', '"no" | default "<no value>"}}'],
  'json fields': ['$j.missing', 'default "<no value>" $j.missing'],
  'json null': ['{{$j.nested.y}}', '{{default "<no value>" $j.nested.y}}'],
  'random 3': ['. |', '. | default "<nil>" |'],
  'random 36': ['$ |', '$ | default "<nil>" |'],
}

/** Go prints its complaints about a format, such as `%!d(string=x)`, and we fail. */
const WRONG_FORMATS = ['printf wrong', 'printf missing and extra']

function asWritten(printed: string): string {
  return printed.replaceAll('1.2345678e+07', '12345678').replace('443 1e+06', '443 1e6')
}

function render(template: string): Promise<string> {
  return renderText(parseConfdTemplate('t.tmpl', template), KEYS, {
    env: { APP: 'shop' },
    nowMs: () => NOW_MS,
    resolver: { addresses: () => Promise.reject(new Error('none')), services: () => Promise.reject(new Error('none')) },
    missingIsEmpty: false,
    utc: true,
  })
}

const isPrinted = ({ name, error }: Recorded): boolean => error === undefined || name in OTHER_OUTPUT

test.each(cases.filter(isPrinted))(
  "matches Go's output, apart from documented differences: $name",
  async ({ name, template, output = '' }) => {
    if (WRONG_FORMATS.includes(name)) {
      for (const [action] of template.matchAll(/\{\{.*?\}\}/g))
        if (!action.includes('100%%')) await expect(render(action), action).rejects.toThrow('error calling printf')
      return
    }
    const rewrite = WITH_DEFAULT[name]
    if (rewrite !== undefined) await expect(render(template)).rejects.toThrow('the value is missing or null')
    const source = rewrite === undefined ? template : template.split(rewrite[0]).join(rewrite[1])
    expect(await render(source)).toBe(OTHER_OUTPUT[name]?.(output) ?? output)
  },
)

test.each(cases.filter((one) => !isPrinted(one)))(
  'fails on the same line as Go: $name',
  async ({ template, error = '' }) => {
    const line = /^template: t\.tmpl:(\d+)/.exec(error)?.[1]
    await expect((async () => render(template))()).rejects.toMatchObject({
      code: expect.stringMatching(/^MUSTER_TEMPLATE_(SYNTAX|FAILED)$/),
      line: Number(line),
    })
  },
)
