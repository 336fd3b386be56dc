/** Tests the step and byte budget of a render. Ordinary templates take linear time, and all others fail with a regular template error. */
import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { RenderBudget } from '../../../../src/agents/render/template/budget.ts'
import { collection, scalar } from '../../../../src/document/node.ts'
import { encodeShape, shapeKey } from '../../../../src/document/shape.ts'
import { eventually } from '../../../support/eventually.ts'
import { startRenderRig } from '../../../support/render-rig.ts'
import { cases, SEED } from '../../../support/search.ts'
import { damaged, KEYS, wellFormed } from './random-templates.ts'
import { deepJson, type Keys, keysOf, outcomeOf, render } from './rig.ts'
import { WORST_CASES } from './worst-cases.ts'

const SMALL = { steps: 200_000, bytes: 1_000_000 }

function applications(count: number): Keys {
  const shapes = Array.from({ length: count }, (_, at) => collection(`a${at}`, 'map', [scalar('port', 'number', '')]))
  return {
    ...keysOf(count, (at) => [`/apps/a${at}/port`, String(10_000 + at)]),
    [shapeKey('/apps')]: encodeShape(collection('', 'map', shapes)),
  }
}

describe('ordinary templates', () => {
  test.for([
    '{{$all := ""}}{{range getvs "/apps/*/port"}}{{$all = printf "%s%s," $all .}}{{end}}{{$all}}',
    '{{$all := ""}}{{range getvs "/apps/*/port"}}{{if ne $all "-"}}{{$all = print $all . ","}}{{end}}{{end}}{{$all}}',
    '{{range lsdir "/apps"}}{{add (document (print "/apps/" .)).port 0}},{{end}}',
    '{{range lsdir "/apps"}}{{(index (document "/apps") .).port}},{{end}}',
    '{{range lsdir "/apps"}}{{range gets (printf "/apps/%s/*" .)}}{{.Value}},{{end}}{{end}}',
  ])('the step count of %s grows linearly with the number of keys', async (source) => {
    const stepsFor = async (count: number): Promise<number> => {
      const budget = new RenderBudget()
      const ports = (await render(source, applications(count), budget)).split(',').slice(0, -1)
      expect(ports.sort()).toEqual(Array.from({ length: count }, (_, at) => String(10_000 + at)))
      return budget.used.steps
    }
    expect(await stepsFor(10_000)).toBeLessThan(13 * (await stepsFor(1000)))
  })

  test('a range may allocate more bytes in total than the budget allows at one time', async () => {
    const source = '{{range seq 1 100}}{{$wide := printf "%50000s" ""}}{{with print $wide 1}}{{end}}{{end}}'
    expect(await outcomeOf(source, {}, new RenderBudget({ ...SMALL, steps: 1e6 }))).toBe('rendered')
  })

  test('a list counts against the budget once, however many variables refer to it', async () => {
    const source = `{{$a := seq 1 20000}}${'{{$a := $a}}'.repeat(10)}`
    expect(await outcomeOf(source, {}, new RenderBudget(SMALL))).toBe('rendered')
  })

  test.for(['7', '-0', '1.0', '1e2', '-1E2', '9007199254740993'])(
    'the JSON number %s prints as it was written',
    async (number) => {
      expect(await render('{{jsonArray (getv "/v")}}', { '/v': `[\n ${number}]` })).toBe(`[${number}]`)
    },
  )

  test('values are sorted by their UTF-8 bytes', async () => {
    expect(await render('{{getvs "/*"}}', { '/a': '\u{1f600}', '/b': '\uff00', '/c': 'z' })).toBe(
      '[z \uff00 \u{1f600}]',
    )
  })

  test('surrogate pairs stay intact when a long string is processed in chunks', async () => {
    const text = `a${'\u{1f600}'.repeat(20_000)}`
    expect(await render('{{urlquery (getv "/v")}}', { '/v': text })).toBe(encodeURIComponent(text))
  })

  test('split, replace and contains agree with JavaScript, even for long search strings', async () => {
    const text = fc
      .array(fc.constantFrom('a', 'b', 'a'.repeat(251), '\u{1f600}'), { maxLength: 6 })
      .map((all) => all.join(''))
    const source =
      '{{$t := getv "/t"}}{{$p := getv "/p"}}{{toJSON (split $t $p)}} {{replace $t $p "-" -1}} {{contains $t $p}}'
    const property = fc.property(text, text, async (whole, part) => {
      const parts = part === '' ? [...whole] : whole.split(part)
      const replaced = (part === '' ? ['', ...parts, ''] : parts).join('-')
      expect(await render(source, { '/t': whole, '/p': part })).toBe(
        `${JSON.stringify(parts)} ${replaced} ${whole.includes(part)}`,
      )
    })
    await fc.assert(property, { seed: SEED, numRuns: cases(1000) })
  })
})

describe('exceeding the render budget', () => {
  test.for(Object.entries(WORST_CASES).filter(([, { isSteady }]) => isSteady))(
    'fails at the step limit for the case: %s',
    async ([, { source, keys }]) => {
      const budget = new RenderBudget({ steps: SMALL.steps, bytes: 1e8 })
      expect(await outcomeOf(source, keys?.(), budget)).toMatch(/^template: t:1:\d+: at <.+more than 200000 steps/)
    },
  )

  test.for([
    '{{$s := "x"}}{{range seq 1 40}}{{$s = printf "%s%s" $s $s}}{{end}}',
    '{{$m := map "a" 1}}{{range seq 1 40}}{{$m = map "a" $m "b" $m}}{{end}}',
    '{{$s := printf "%200000s" ""}}{{$a := print $s 1}}{{$b := print $s 2}}',
    '{{range seq 1 1000}}{{printf "%1000s" ""}}{{end}}',
    '{{$s := printf "%1000s" ""}}{{len (replace $s "" $s -1)}}',
    '{{len (split (printf "%50000s" "") "")}}',
    '{{len (dir (printf "%100000s" ""))}}',
    '{{len (toYAML (seq 1 4000))}}',
  ])('fails at the memory limit for %s', async (source) => {
    expect(await outcomeOf(source, {}, new RenderBudget(SMALL))).toMatch(
      /more than 1000000 bytes of memory: build smaller/,
    )
  })

  test('keeps the old file, and reveals no value in the error', async () => {
    const rig = await startRenderRig()
    await rig.client.set('/app/password', 'short')
    await rig.template('a', '{{$s := getv "/app/password"}}{{len (replace $s "" $s -1)}}', 'keys = ["/app"]')
    rig.follow()
    await rig.agent.ready
    await rig.client.set('/app/password', 'Zq9-secret'.repeat(1000))
    const errorOf = () => rig.agent.jobs[0]?.state.error
    await eventually('the error', () => errorOf() !== undefined)
    expect(errorOf()).toEqual({ code: 'MUSTER_TEMPLATE_FAILED', message: expect.not.stringContaining('Zq9') })
    expect(await rig.read('a')).toBe('35')
  })
})

describe('stack depth and other limits', () => {
  test.for([
    'deep JSON',
    'print of a deep value',
    'toJSON of a deep value',
    'the type of a deep list',
    'the deepest value in the deepest place',
    'base64 of the longest value',
    'the longest pattern',
    'JSON of a long number',
    'a file of actions',
  ])('ends with the expected result, without a crash, for the case: %s', async (name) => {
    const { source, keys, ends } = WORST_CASES[name] ?? expect.unreachable()
    expect(await outcomeOf(source, keys?.())).toMatch(ends)
  })

  test('brackets inside a JSON string do not count as nesting', async () => {
    const json = JSON.stringify([`"${deepJson(600)}`])
    expect(await render('{{len (jsonArray (getv "/v"))}}', { '/v': json })).toBe('1')
  })
})

test.for([
  ['{{$x := $x}}', 'undefined variable: $x'],
  ['{{if false}}{{$x := 1}}{{else}}{{$x = 2}}{{end}}', 'undefined variable: $x'],
  ['{{printf "%.*f" -1 1.5}}', 'the precision is negative'],
  [`{{gets "${'?'.repeat(4097)}"}}`, 'the pattern is longer than 4096 characters'],
  ...['QUJ', 'QQ=Q', 'Q===', 'QU-D'].map((text) => [`{{base64Decode "${text}"}}`, 'illegal base64 data']),
])('invalid template %# fails with a regular template error', async ([source = '', message]) => {
  expect(await outcomeOf(source)).toContain(message)
})

test('a random template either renders and releases its memory budget, or fails with a short error', async () => {
  const property = fc.property(fc.oneof(wellFormed, damaged), async (source) => {
    const budget = new RenderBudget(SMALL)
    const outcome = await outcomeOf(source, KEYS, budget)
    expect(outcome.length).toBeLessThan(6000)
    // Documents are kept to the end.
    if (outcome === 'rendered' && !source.includes('document')) expect(budget.used.bytes).toBe(0)
  })
  await fc.assert(property, { seed: SEED, numRuns: cases(2000) })
})
