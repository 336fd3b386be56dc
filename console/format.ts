/** Numbers, times and durations: every page writes them this way. */

const NUMBER = new Intl.NumberFormat('en', { maximumSignificantDigits: 3 })
const WHOLE = new Intl.NumberFormat('en', { maximumFractionDigits: 0 })
const LIST = new Intl.ListFormat('en-GB')
const BYTE_UNITS = ['B', 'KB', 'MB', 'GB', 'TB', 'PB']
const UNITS = [
  ['d', 86_400],
  ['h', 3600],
  ['min', 60],
  ['s', 1],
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

/** `2027-03-09 14:05:00`, in the browser's time zone. @param time Milliseconds since 1970, or ISO 8601. */
export function moment(time: Maybe | string): string {
  const date = new Date(time ?? Number.NaN)
  const local = new Date(date.getTime() - date.getTimezoneOffset() * 60_000)
  return Number.isNaN(local.getTime()) ? UNKNOWN : local.toISOString().slice(0, -'.000Z'.length).replace('T', ' ')
}

/** The two largest units: `3 d 4 h`, `1 min 5 s`. */
export function duration(seconds: number): string {
  const first = UNITS.findIndex(([, length]) => seconds >= length)
  if (first < 0) return '0 s'
  let left = seconds
  const parts = UNITS.slice(first, first + 2).flatMap(([unit, length]) => {
    const count = Math.floor(left / length)
    left %= length
    return count > 0 ? [`${count} ${unit}`] : []
  })
  return parts.join(' ')
}

/** `a`, `a and b`, `a, b and c`. */
export function list(items: readonly string[]): string {
  return LIST.format(items)
}
