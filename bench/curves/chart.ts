/**
 * Draws a curve as an SVG chart: its panels side by side, with one line per series and contender, in colours for light and dark pages.
 *
 * Points are evenly spaced along the x axis regardless of their values, because the values grow exponentially.
 */
import { max, ticks } from 'd3-array'
import type { Curve, Panel, Point } from './curve.ts'

/** The points measured for one server (muster or etcd), in the order of the curve's x values. */
export interface ContenderPoints {
  readonly label: string
  readonly points: readonly Point[]
}

const PANEL = { width: 410, height: 250, left: 58, right: 16, top: 62, bottom: 44 } as const
const TICKS = 4
const STYLE = `text{font:12px system-ui,sans-serif;fill:#57606a}.title{font-size:14px;font-weight:600;fill:#1f2328}
.grid{stroke:#d0d7de;stroke-width:1}.line{fill:none;stroke-width:2}.c0{stroke:#0969da}.c1{stroke:#bc4c00}.s1{stroke-dasharray:5 4}
circle.c0{fill:#0969da}circle.c1{fill:#bc4c00}
@media(prefers-color-scheme:dark){text{fill:#9198a1}.title{fill:#f0f6fc}.grid{stroke:#3d444d}.c0{stroke:#4493f8}.c1{stroke:#f0883e}
circle.c0{fill:#4493f8}circle.c1{fill:#f0883e}}`

/** Returns the chart as SVG. `xValues` lists the x values that were measured. */
export function drawCurve(curve: Curve, xValues: readonly number[], lines: readonly ContenderPoints[]): string {
  const width = PANEL.width * curve.panels.length
  const panels = curve.panels.map((panel, index) => {
    return `<g transform="translate(${index * PANEL.width} 0)">${drawPanel(panel, curve.xAxisLabel, xValues, lines)}</g>`
  })
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${width} ${PANEL.height + 26}" role="img">`,
    `<title>${escapeXml(curve.title)}</title>`,
    `<style>${STYLE}</style>`,
    `<text class="title" x="${PANEL.left}" y="18">${escapeXml(curve.title)}</text>`,
    ...panels,
    drawLegend(lines),
    '</svg>\n',
  ].join('\n')
}

function drawPanel(panel: Panel, axis: string, xValues: readonly number[], lines: readonly ContenderPoints[]): string {
  const numbers = lines.flatMap(({ points }) => points.flatMap((point) => panel.series.map(({ id }) => point[id] ?? 0)))
  const tickValues = ticks(0, max(numbers) || 1, TICKS)
  const step = (tickValues[1] ?? 1) - (tickValues[0] ?? 0)
  const top = Math.ceil((max(numbers) || 1) / step) * step
  const bottomY = PANEL.height - PANEL.bottom
  const x = (index: number) => {
    return PANEL.left + ((index + 0.5) / xValues.length) * (PANEL.width - PANEL.left - PANEL.right)
  }
  const y = (value: number) => bottomY - (value / top) * (bottomY - PANEL.top)
  const gridLines = ticks(0, top, TICKS).map((tick) => {
    const line = `<path class="grid" d="M${PANEL.left} ${round(y(tick))}H${PANEL.width - PANEL.right}"/>`
    return `${line}<text x="${PANEL.left - 6}" y="${round(y(tick) + 4)}" text-anchor="end">${formatCompact(tick)}</text>`
  })
  const axisLabels = xValues.map((value, index) => {
    return `<text x="${round(x(index))}" y="${bottomY + 16}" text-anchor="middle">${formatCompact(value)}</text>`
  })
  const middle = (PANEL.left + PANEL.width - PANEL.right) / 2
  const drawn = lines.flatMap(({ points }, contender) => {
    return panel.series.map(({ id }, series) => {
      const coordinates = points.flatMap((point, index) => {
        const value = point[id]
        return value === undefined ? [] : [[round(x(index)), round(y(value))] as const]
      })
      const path = coordinates.map(([left, up], index) => `${index === 0 ? 'M' : 'L'}${left} ${up}`).join('')
      const dots = coordinates.map(([left, up]) => `<circle class="c${contender}" cx="${left}" cy="${up}" r="3"/>`)
      return `<path class="line c${contender} s${series}" d="${path}"/>${dots.join('')}`
    })
  })
  const seriesLabels = panel.series.map(({ label }, series) =>
    label === '' ? '' : `${label} ${series === 0 ? '——' : '- -'}`,
  )
  return [
    `<text x="${PANEL.left}" y="42">${escapeXml([panel.title, ...seriesLabels.filter((kind) => kind !== '')].join('   '))}</text>`,
    ...gridLines,
    ...axisLabels,
    `<text x="${middle}" y="${PANEL.height - 10}" text-anchor="middle">${escapeXml(axis)}</text>`,
    ...drawn,
  ].join('\n')
}

function drawLegend(lines: readonly ContenderPoints[]): string {
  return lines
    .map(({ label }, at) => {
      const left = PANEL.left + at * 130
      const y = PANEL.height + 10
      return `<path class="line c${at}" d="M${left} ${y}h24"/><text x="${left + 30}" y="${y + 4}">${escapeXml(label)}</text>`
    })
    .join('')
}

/** Formats 12,000 as 12K. */
function formatCompact(value: number): string {
  return new Intl.NumberFormat('en-US', { notation: 'compact', maximumSignificantDigits: 3 }).format(value)
}

function round(value: number): number {
  return Math.round(value * 10) / 10
}

function escapeXml(text: string): string {
  return text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('"', '&quot;')
}
