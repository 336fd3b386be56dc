/** Formats numbers, times and durations for all pages. */

const NUMBER = new Intl.NumberFormat('en', { maximumSignificantDigits: 3 })
const INTEGER = new Intl.NumberFormat('en', { maximumFractionDigits: 0 })
const LIST = new Intl.ListFormat('en-GB')
const BYTE_UNITS = ['B', 'KB', 'MB', 'GB', 'TB', 'PB']
const UNITS = [
  ['d', 86_400],
  ['h', 3600],
  ['min', 60],
  ['s', 1],
] as const

/** The placeholder for an unknown value. */
export const UNKNOWN_TEXT = '–'

type MaybeNumber = number | null | undefined

export function formatInteger(value: MaybeNumber): string {
  return typeof value === 'number' ? INTEGER.format(value) : UNKNOWN_TEXT
}

export function formatNumber(value: MaybeNumber): string {
  if (typeof value !== 'number') return UNKNOWN_TEXT
  return value >= 1000 ? INTEGER.format(value) : NUMBER.format(value)
}

export function formatBytes(value: MaybeNumber): string {
  if (typeof value !== 'number') return UNKNOWN_TEXT
  const unit = Math.min(BYTE_UNITS.length - 1, value < 1 ? 0 : Math.floor(Math.log10(value) / 3))
  return `${NUMBER.format(value / 1000 ** unit)} ${BYTE_UNITS[unit]}`
}

export function formatMs(value: MaybeNumber): string {
  return typeof value === 'number' ? `${NUMBER.format(value)} ms` : UNKNOWN_TEXT
}

export function formatPercent(value: MaybeNumber): string {
  return typeof value === 'number' ? `${NUMBER.format(value * 100)} %` : UNKNOWN_TEXT
}

/** Formats a time as `2027-03-09 14:05:00` in the browser's time zone. @param time Milliseconds since 1970, or ISO 8601. */
export function formatDateTime(time: MaybeNumber | string): string {
  const date = new Date(time ?? Number.NaN)
  const local = new Date(date.getTime() - date.getTimezoneOffset() * 60_000)
  return Number.isNaN(local.getTime()) ? UNKNOWN_TEXT : local.toISOString().slice(0, -'.000Z'.length).replace('T', ' ')
}

/** Formats a duration with its two largest units, such as `3 d 4 h` or `1 min 5 s`. */
export function formatDuration(seconds: number): string {
  const first = UNITS.findIndex(([, length]) => seconds >= length)
  if (first < 0) return '0 s'
  let remaining = seconds
  const parts = UNITS.slice(first, first + 2).flatMap(([unit, length]) => {
    const count = Math.floor(remaining / length)
    remaining %= length
    return count > 0 ? [`${count} ${unit}`] : []
  })
  return parts.join(' ')
}

/** `a`, `a and b`, `a, b and c`. */
export function formatList(items: readonly string[]): string {
  return LIST.format(items)
}
