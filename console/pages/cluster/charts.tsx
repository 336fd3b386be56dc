/**
 * The last hour as small charts: one line for each member, one pointer over all of them.
 *
 * Owns: which figures there are, and their words. uPlot draws; it is made for time series, and small.
 */
import { type Signal, useSignal } from '@preact/signals'
import { useEffect, useRef } from 'preact/hooks'
import uPlot from 'uplot'
import type { ClusterMember, ClusterReport, FigureName } from '../../api/cluster.ts'
import { bytes, milliseconds, moment, number, percent, whole } from '../../format.ts'
import { colourClass } from './colours.ts'
import { nameOf } from './findings.ts'
import type { History } from './history.ts'

interface Chart {
  readonly name: FigureName
  readonly title: string
  readonly format: (value: number | null | undefined) => string
}

const CHARTS: readonly Chart[] = [
  { name: 'reads', title: 'Reads per second', format: number },
  { name: 'writes', title: 'Writes per second', format: number },
  { name: 'requestMs', title: 'Request latency', format: milliseconds },
  { name: 'processor', title: 'CPU', format: percent },
  { name: 'loopMs', title: 'Event loop delay (max)', format: milliseconds },
  { name: 'memoryBytes', title: 'Memory', format: bytes },
  { name: 'syncs', title: 'Disk syncs per second', format: number },
  { name: 'syncMs', title: 'Disk sync latency', format: milliseconds },
  { name: 'dataBytes', title: 'Data on disk', format: bytes },
  { name: 'connections', title: 'Client connections', format: whole },
  { name: 'watchers', title: 'Watches', format: whole },
  { name: 'pending', title: 'Pending log entries', format: whole },
]
const HEIGHT = 120
const AXIS_FONT = '11px system-ui, sans-serif'
const WHOLE_STEPS = Array.from({ length: 12 }, (_, power) => [1, 2, 5].map((step) => step * 10 ** power)).flat()
/** For the scale of a chart whose values are all 0. */
const LEAST_TOP = 1

export interface ChartsProps {
  readonly report: ClusterReport
  readonly history: History
}

/** What all parts of this section are given. */
interface Shown extends ChartsProps {
  /** Those that have told of themselves in this hour. */
  readonly members: readonly ClusterMember[]
  readonly times: number[]
}

export function Charts({ report, history }: ChartsProps) {
  /** The sample under the pointer; null: the latest. */
  const pointed = useSignal<number | null>(null)
  if (history.latestMs === 0) {
    return <p class="quiet">Charts appear here in a few seconds.</p>
  }
  const times = history.times()
  const members = report.members.filter(({ id }) => history.knows(id))
  const shown = { report, history, members, times }
  const at = pointed.value ?? times.length - 1
  return (
    <section aria-labelledby="last-hour">
      <div class="cluster-head">
        <h2 id="last-hour">Last hour</h2>
        <p class="quiet">{pointed.value === null ? 'Now' : `At ${moment((times[at] ?? 0) * 1000)}`}</p>
        <ul class="legend" aria-label="Colours">
          {members.map((member) => (
            <li key={member.id}>
              <span class={`swatch ${colourClass(member.id)}`} />
              {nameOf(member)}
            </li>
          ))}
        </ul>
      </div>
      <div class="charts">
        {CHARTS.map((chart) => (
          <Small key={chart.name} {...shown} chart={chart} pointed={pointed} at={at} />
        ))}
      </div>
      <Numbers {...shown} />
    </section>
  )
}

interface SmallProps extends Shown {
  readonly chart: Chart
  readonly pointed: Signal<number | null>
  readonly at: number
}

function Small({ chart, report, history, members, times, pointed, at }: SmallProps) {
  const box = useRef<HTMLDivElement>(null)
  const plot = useRef<uPlot | undefined>(undefined)
  const ids = members.map(({ id }) => id)
  const lines = members.map(({ id }) => history.line(id, chart.name, times))
  useEffect(() => {
    const element = box.current
    if (element === null) return
    const made = new uPlot(optionsOf(chart, ids, element, pointed), [times, ...lines], element)
    plot.current = made
    const resized = new ResizeObserver(() => made.setSize({ width: element.clientWidth, height: HEIGHT }))
    resized.observe(element)
    const scheme = matchMedia('(prefers-color-scheme: dark)')
    const redraw = (): void => made.redraw(false)
    scheme.addEventListener('change', redraw)
    return () => {
      resized.disconnect()
      scheme.removeEventListener('change', redraw)
      made.destroy()
    }
  }, [ids.join()])
  useEffect(() => plot.current?.setData([times, ...lines]), [report])
  return (
    <figure class="card">
      <figcaption>
        <span>{chart.title}</span>
        <span class="values">
          {members.map((member, index) => (
            <span key={member.id} class={colourClass(member.id)} title={nameOf(member)}>
              <span class="unseen">{nameOf(member)} </span>
              {chart.format(lines[index]?.[at])}
            </span>
          ))}
        </span>
      </figcaption>
      <div ref={box} class="plot" aria-hidden="true" />
    </figure>
  )
}

function optionsOf(
  chart: Chart,
  ids: readonly string[],
  element: HTMLElement,
  pointed: Signal<number | null>,
): uPlot.Options {
  // A canvas knows no custom properties: the colours are read from elements that have them, at each drawing.
  const colourOf = (selector: string, property: 'color' | 'borderTopColor'): string => {
    const styled = element.closest('main')?.querySelector(selector)
    return styled ? getComputedStyle(styled)[property] : 'gray'
  }
  const ink = (): string => colourOf('.plot', 'color')
  const grid = { stroke: () => colourOf('.charts .card', 'borderTopColor'), width: 1 }
  return {
    width: element.clientWidth,
    height: HEIGHT,
    legend: { show: false },
    padding: [8, 4, 0, 0],
    cursor: { y: false, drag: { setScale: false, x: false, y: false }, sync: { key: 'cluster' }, points: { size: 5 } },
    hooks: {
      setCursor: [
        ({ cursor }) => {
          pointed.value = cursor.idx ?? null
        },
      ],
    },
    scales: { y: { range: (_, __, most) => [0, Math.max(LEAST_TOP, (most ?? 0) * 1.1)] } },
    axes: [
      {
        stroke: ink,
        font: AXIS_FONT,
        grid,
        ticks: { show: false },
        size: 22,
        space: 70,
        values: (_, marks) => marks.map(hourAndMinute),
      },
      {
        ...{ stroke: ink, font: AXIS_FONT, grid, ticks: { show: false }, size: 58, space: 32 },
        // What is counted has no halves.
        ...(chart.format === whole ? { incrs: WHOLE_STEPS } : {}),
        values: (_, marks) => marks.map(chart.format),
      },
    ],
    series: [
      {},
      ...ids.map((id) => ({
        stroke: () => colourOf(`.legend .${colourClass(id)}`, 'color'),
        width: 1.5,
        points: { show: false },
      })),
    ],
  }
}

function hourAndMinute(seconds: number): string {
  return moment(seconds * 1000).slice(-8, -3)
}

/** The same for those who see no charts. */
function Numbers({ history, members, times }: Shown) {
  return (
    <details class="numbers">
      <summary>Show these metrics as a table</summary>
      <table>
        <thead>
          <tr>
            <th>Now</th>
            {members.map((member) => (
              <th key={member.id} class="number">
                {nameOf(member)}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {CHARTS.map(({ name, title, format }) => (
            <tr key={name}>
              <th scope="row">{title}</th>
              {members.map(({ id }) => (
                <td key={id} class="number">
                  {format(history.line(id, name, times).at(-1))}
                </td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
    </details>
  )
}
