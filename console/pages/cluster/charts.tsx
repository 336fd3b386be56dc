/**
 * Small charts of the members' metrics over the last hour, with one line per member and a cursor shared by all charts. They are drawn with
 * uPlot, a small time series library.
 */
import { type Signal, useSignal } from '@preact/signals'
import { useEffect, useRef } from 'preact/hooks'
import uPlot from 'uplot'
import { memberNameOf } from '../../../src/client/cluster/quorum.ts'
import type { ClusterMember, ClusterOverview, MemberMetricName } from '../../api/cluster.ts'
import { formatBytes, formatDateTime, formatInteger, formatMs, formatNumber, formatPercent } from '../../format.ts'
import { colourClass } from './colours.ts'
import type { MetricHistory } from './metric-history.ts'

interface Chart {
  readonly name: MemberMetricName
  readonly title: string
  readonly format: (value: number | null | undefined) => string
}

const CHARTS: readonly Chart[] = [
  { name: 'reads', title: 'Reads per second', format: formatNumber },
  { name: 'writes', title: 'Writes per second', format: formatNumber },
  { name: 'requestMs', title: 'Request latency', format: formatMs },
  { name: 'processor', title: 'CPU', format: formatPercent },
  { name: 'loopMs', title: 'Event loop delay (max)', format: formatMs },
  { name: 'memoryBytes', title: 'Memory', format: formatBytes },
  { name: 'syncs', title: 'Disk syncs per second', format: formatNumber },
  { name: 'syncMs', title: 'Disk sync latency', format: formatMs },
  { name: 'dataBytes', title: 'Data on disk', format: formatBytes },
  { name: 'connections', title: 'Client connections', format: formatInteger },
  { name: 'watchers', title: 'Watches', format: formatInteger },
  { name: 'pending', title: 'Pending log entries', format: formatInteger },
]
const HEIGHT = 120
const AXIS_FONT = '11px system-ui, sans-serif'
const INTEGER_TICK_STEPS = Array.from({ length: 12 }, (_, power) => [1, 2, 5].map((step) => step * 10 ** power)).flat()
/** The lowest maximum of the y axis, for a chart whose values are all 0. */
const Y_MAX_FLOOR = 1

export interface ChartsProps {
  readonly report: ClusterOverview
  readonly history: MetricHistory
}

/** The props shared by all components of this section. */
interface ChartData extends ChartsProps {
  /** The members that have reported metrics in the last hour. */
  readonly members: readonly ClusterMember[]
  readonly times: number[]
}

export function Charts({ report, history }: ChartsProps) {
  /** The index of the sample under the pointer. If null, the latest sample is shown. */
  const hoveredIndex = useSignal<number | null>(null)
  if (history.latestMs === 0) {
    return <p class="quiet">Charts appear here in a few seconds.</p>
  }
  const times = history.times()
  const members = report.members.filter(({ id }) => history.hasSamples(id))
  const data = { report, history, members, times }
  const sampleIndex = hoveredIndex.value ?? times.length - 1
  return (
    <section aria-labelledby="last-hour">
      <div class="cluster-head">
        <h2 id="last-hour">Last hour</h2>
        <p class="quiet">
          {hoveredIndex.value === null ? 'Now' : `At ${formatDateTime((times[sampleIndex] ?? 0) * 1000)}`}
        </p>
        <ul class="legend" aria-label="Colours">
          {members.map((member) => (
            <li key={member.id}>
              <span class={`swatch ${colourClass(member.id)}`} />
              {memberNameOf(member)}
            </li>
          ))}
        </ul>
      </div>
      <div class="charts">
        {CHARTS.map((chart) => (
          <SmallChart key={chart.name} {...data} chart={chart} hoveredIndex={hoveredIndex} sampleIndex={sampleIndex} />
        ))}
      </div>
      <MetricsTable {...data} />
    </section>
  )
}

interface SmallChartProps extends ChartData {
  readonly chart: Chart
  readonly hoveredIndex: Signal<number | null>
  readonly sampleIndex: number
}

function SmallChart({ chart, report, history, members, times, hoveredIndex, sampleIndex }: SmallChartProps) {
  const container = useRef<HTMLDivElement>(null)
  const plot = useRef<uPlot | undefined>(undefined)
  const ids = members.map(({ id }) => id)
  const lines = members.map(({ id }) => history.seriesOf(id, chart.name, times))
  useEffect(() => {
    const element = container.current
    if (element === null) return
    const instance = new uPlot(optionsOf(chart, ids, element, hoveredIndex), [times, ...lines], element)
    plot.current = instance
    const resizeObserver = new ResizeObserver(() => instance.setSize({ width: element.clientWidth, height: HEIGHT }))
    resizeObserver.observe(element)
    const scheme = matchMedia('(prefers-color-scheme: dark)')
    const redraw = (): void => instance.redraw(false)
    scheme.addEventListener('change', redraw)
    return () => {
      resizeObserver.disconnect()
      scheme.removeEventListener('change', redraw)
      instance.destroy()
    }
  }, [ids.join()])
  useEffect(() => plot.current?.setData([times, ...lines]), [report])
  return (
    <figure class="card">
      <figcaption>
        <span>{chart.title}</span>
        <span class="values">
          {members.map((member, index) => (
            <span key={member.id} class={colourClass(member.id)} title={memberNameOf(member)}>
              <span class="offscreen">{memberNameOf(member)} </span>
              {chart.format(lines[index]?.[sampleIndex])}
            </span>
          ))}
        </span>
      </figcaption>
      <div ref={container} class="plot" aria-hidden="true" />
    </figure>
  )
}

function optionsOf(
  chart: Chart,
  ids: readonly string[],
  element: HTMLElement,
  hoveredIndex: Signal<number | null>,
): uPlot.Options {
  // A canvas cannot use CSS custom properties, so each redraw reads the colours from styled elements.
  const colourOf = (selector: string, property: 'color' | 'borderTopColor'): string => {
    const styled = element.closest('main')?.querySelector(selector)
    return styled ? getComputedStyle(styled)[property] : 'gray'
  }
  const textColour = (): string => colourOf('.plot', 'color')
  const grid = { stroke: () => colourOf('.charts .card', 'borderTopColor'), width: 1 }
  return {
    width: element.clientWidth,
    height: HEIGHT,
    legend: { show: false },
    // A time label is centred on its tick, so half of it may lie beyond the last sample.
    padding: [8, 18, 0, 0],
    cursor: { y: false, drag: { setScale: false, x: false, y: false }, sync: { key: 'cluster' }, points: { size: 5 } },
    hooks: {
      setCursor: [
        ({ cursor }) => {
          hoveredIndex.value = cursor.idx ?? null
        },
      ],
    },
    scales: { y: { range: (_, __, max) => [0, Math.max(Y_MAX_FLOOR, (max ?? 0) * 1.1)] } },
    axes: [
      {
        stroke: textColour,
        font: AXIS_FONT,
        grid,
        ticks: { show: false },
        size: 22,
        space: 70,
        values: (_, ticks) => ticks.map(hourAndMinute),
      },
      {
        stroke: textColour,
        font: AXIS_FONT,
        grid,
        ticks: { show: false },
        size: 58,
        space: 32,
        // Counts get integer ticks only.
        ...(chart.format === formatInteger ? { incrs: INTEGER_TICK_STEPS } : {}),
        values: (_, ticks) => ticks.map(chart.format),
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
  return formatDateTime(seconds * 1000).slice(-8, -3)
}

/** The latest values as a table, for users who cannot see the charts. */
function MetricsTable({ history, members, times }: ChartData) {
  return (
    <details class="numbers">
      <summary>Show these metrics as a table</summary>
      <table>
        <thead>
          <tr>
            <th>Now</th>
            {members.map((member) => (
              <th key={member.id} class="number">
                {memberNameOf(member)}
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
                  {format(history.seriesOf(id, name, times).at(-1))}
                </td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
    </details>
  )
}
