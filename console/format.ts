/** Numbers and times as people read them. */

const NUMBER = new Intl.NumberFormat('en', { maximumSignificantDigits: 3 })
const WHOLE = new Intl.NumberFormat('en', { maximumFractionDigits: 0 })
const CLOCK = new Intl.DateTimeFormat('en-GB', { hour: '2-digit', minute: '2-digit', second: '2-digit' })
const DAY = new Intl.DateTimeFormat('en-GB', { day: 'numeric', month: 'short', hour: '2-digit', minute: '2-digit' })
const BYTE_UNITS = ['B', 'KB', 'MB', 'GB', 'TB', 'PB']
const SPANS = [
  [86_400_000, 'day'],
  [3_600_000, 'hour'],
  [60_000, 'minute'],
  [1000, 'second'],
] as const

/** What is not known. */
export const UNKNOWN = '–'

type Maybe = number | null | undefined

export function whole(value: Maybe): string {
  return typeof value === 'number' ? WHOLE.format(value) : UNKNOWN
}

export function number(value: Maybe): string {
  if (typeof value !== 'number') return UNKNOWN
  return value >= 1000 ? WHOLE.format(value) : NUMBER.format(value)
}

export function bytes(value: Maybe): string {
  if (typeof value !== 'number') return UNKNOWN
  const unit = Math.min(BYTE_UNITS.length - 1, value < 1 ? 0 : Math.floor(Math.log10(value) / 3))
  return `${NUMBER.format(value / 1000 ** unit)} ${BYTE_UNITS[unit]}`
}

export function milliseconds(value: Maybe): string {
  return typeof value === 'number' ? `${NUMBER.format(value)} ms` : UNKNOWN
}

export function percent(value: Maybe): string {
  return typeof value === 'number' ? `${NUMBER.format(value * 100)} %` : UNKNOWN
}

/** A time of day, with the day where that is not today. */
export function moment(ms: Maybe): string {
  if (typeof ms !== 'number') return UNKNOWN
  const date = new Date(ms)
  return date.toDateString() === new Date().toDateString() ? CLOCK.format(date) : DAY.format(date)
}

/** `3 minutes`, in the largest unit that fits. */
export function span(ms: number): string {
  const [unitMs, unit] = SPANS.find(([size]) => ms >= size) ?? [1000, 'second']
  const count = Math.max(0, Math.floor(ms / unitMs))
  return `${count} ${unit}${count === 1 ? '' : 's'}`
}

/** `a`, `a and b`, `a, b and c`. */
export function list(items: readonly string[]): string {
  return items.length < 2 ? items.join() : `${items.slice(0, -1).join(', ')} and ${items.at(-1)}`
}
