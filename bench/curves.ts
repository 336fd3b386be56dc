/**
 * `node bench/curves.ts`: measures how throughput, tail latency and memory change as one parameter grows, compared with etcd if it is on
 * PATH.
 *
 * Writes one chart per curve and a file with all numbers. Each curve is measured for one contender (muster or etcd) and immediately
 * afterwards for the other. With several rounds, the medians are reported.
 */
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import process from 'node:process'
import { parseArgs } from 'node:util'
import { isInstalled, resolveContender } from './contenders.ts'
import { type ContenderPoints, drawCurve } from './curves/chart.ts'
import type { Curve, Point } from './curves/curve.ts'
import { INSTANCES_CURVE } from './curves/instances.ts'
import { REQUEST_CURVES } from './curves/requests.ts'
import { WATCHERS_CURVE } from './curves/watchers.ts'
import { describeMachine } from './machine.ts'
import { median } from './statistics.ts'
import { Workspace } from './workspace.ts'

const CURVES: readonly Curve[] = [...REQUEST_CURVES, WATCHERS_CURVE, INSTANCES_CURVE]
const HELP = `node bench/curves.ts [options]

  --only a,b      only these curves: ${CURVES.map(({ name }) => name).join(', ')}
  --seconds S     of load for one measurement (3)
  --rounds N      medians over so many (1)
  --out FOLDER    where pictures and numbers go (bench/charts)
  --quick         two small points each: does every curve still work?
`

const { values } = parseArgs({
  options: {
    only: { type: 'string' },
    seconds: { type: 'string', default: '3' },
    rounds: { type: 'string', default: '1' },
    out: { type: 'string', default: join(import.meta.dirname, 'charts') },
    quick: { type: 'boolean', default: false },
    help: { type: 'boolean', short: 'h', default: false },
  },
})
const only = values.only?.split(',')
const selected = CURVES.filter(({ name }) => only?.includes(name) ?? true)
if (values.help || selected.length < (only?.length ?? 1)) {
  process.stdout.write(HELP)
  process.exit(values.help ? 0 : 2)
}
const seconds = values.quick ? 1 : Number(values.seconds)
const contenders = (isInstalled('etcd') ? ['muster', 'etcd'] : ['muster']).map(resolveContender)
const workspace = new Workspace()
const machine = describeMachine(contenders)
mkdirSync(values.out, { recursive: true })

const resultsByCurve: Record<string, object> = {}
for (const curve of selected) {
  const xValues = values.quick ? curve.quickXValues : curve.xValues
  const rounds = contenders.map((): Point[][] => [])
  for (let round = 0; round < Number(values.rounds); round += 1) {
    const order = contenders.map((_, index) => index)
    if (round % 2 === 1) order.reverse()
    for (const index of order) rounds[index]?.push(await measureCurve(curve, xValues, index))
  }
  const lines = contenders.map(
    ({ label }, index): ContenderPoints => ({ label, points: medians(xValues, rounds[index] ?? []) }),
  )
  writeFileSync(join(values.out, `${curve.name}.svg`), drawCurve(curve, xValues, lines))
  resultsByCurve[curve.name] = {
    axis: curve.xAxisLabel,
    at: xValues,
    ...Object.fromEntries(lines.map(({ label, points }) => [label, points])),
  }
}
const metadata = { ...machine, effort: `${values.rounds} rounds, ${seconds} s a point` }
const hasAllCurves = selected.length === CURVES.length
const file = join(
  values.out,
  hasAllCurves ? 'numbers.json' : `numbers-${selected.map(({ name }) => name).join('-')}.json`,
)
writeFileSync(file, `${JSON.stringify({ ...metadata, curves: resultsByCurve }, null, 1)}\n`)
process.exit(0)

async function measureCurve(curve: Curve, xValues: readonly number[], index: number): Promise<Point[]> {
  const contender = contenders[index]
  if (contender === undefined) throw new Error(`there is no contender ${index}`)
  const points: Point[] = []
  try {
    for await (const point of curve.measure({ contender, workspace, seconds }, xValues)) {
      const text = Object.entries(point).map(([id, value]) => `${id} ${value.toFixed(value < 100 ? 2 : 0)}`)
      process.stderr.write(`${curve.name} ${xValues[points.length]} ${contender.label}: ${text.join(', ')}\n`)
      points.push(point)
    }
  } catch (error) {
    // etcd may fail requests before it reaches a million keys. Keep the points measured until then.
    if (contender.label !== 'etcd' || points.length === 0) throw error
    process.stderr.write(`${curve.name} ${xValues[points.length]} etcd: its line ends here: ${String(error)}\n`)
  }
  return points
}

/** The median of each value at each point, rounded to the precision of the measurement. */
function medians(xValues: readonly number[], rounds: readonly (readonly Point[])[]): readonly Point[] {
  const pointCount = Math.min(...rounds.map(({ length }) => length))
  return xValues.slice(0, pointCount).map((_, pointIndex) => {
    const ids = Object.keys(rounds[0]?.[pointIndex] ?? {})
    return Object.fromEntries(
      ids.map((id) => {
        const value = median(rounds.map((points) => points[pointIndex]?.[id] ?? 0))
        return [id, Number(value.toPrecision(3))]
      }),
    )
  })
}
