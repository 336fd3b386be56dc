/**
 * The result of the template function `datetime`: the part of Go's time.Time that templates use, with Go's layouts (`2006-01-02 15:04:05`).
 *
 * Zone names come from Node.js, so some that Go abbreviates (`CET`) appear as `GMT+1`.
 */
import type { StepBudget } from './steps.ts'

const MONTHS = [
  ...['January', 'February', 'March', 'April', 'May', 'June', 'July'],
  ...['August', 'September', 'October', 'November', 'December'],
]
const DAYS = ['Sunday', 'Monday', 'Tuesday', 'Wednesday', 'Thursday', 'Friday', 'Saturday']
const ELEMENT =
  /January|Jan(?![a-z])|Monday|Mon(?![a-z])|MST|2006|002|__2|_2006|_2|0[1-6]|15|PM|pm|[Z-]07(?::00:00|0000|:00|00)?|[.,](?:0+|9+)(?!\d)|[1-5]/g
/** The layout in which Go prints a time by default. */
export const DEFAULT_LAYOUT = '2006-01-02 15:04:05.999999999 -0700 MST'
const ELEMENT_STEPS = 3
/** `Intl` is slow to return the name of a zone. */
const ZONE_NAME_STEPS = 400

export class GoTime {
  readonly #ms: number
  /** The nanoseconds within the millisecond, from 0 to 999,999. */
  readonly #nanos: number
  readonly #utc: boolean

  constructor(ms: number, nanos = 0, utc = false) {
    this.#ms = ms
    this.#nanos = nanos
    this.#utc = utc
  }

  utc(): GoTime {
    return new GoTime(this.#ms, this.#nanos, true)
  }

  local(): GoTime {
    return new GoTime(this.#ms, this.#nanos, false)
  }

  unix(): bigint {
    return BigInt(Math.floor(this.#ms / 1000))
  }

  unixNano(): bigint {
    return BigInt(this.#ms) * 1_000_000n + BigInt(this.#nanos)
  }

  /** The calendar and clock fields. The month and the day of the year count from 1. */
  parts() {
    const offsetMinutes = this.#utc ? 0 : -new Date(this.#ms).getTimezoneOffset()
    const wallClock = new Date(this.#ms + offsetMinutes * 60_000)
    const year = wallClock.getUTCFullYear()
    return {
      year,
      month: wallClock.getUTCMonth() + 1,
      day: wallClock.getUTCDate(),
      hour: wallClock.getUTCHours(),
      minute: wallClock.getUTCMinutes(),
      second: wallClock.getUTCSeconds(),
      nanosecond: wallClock.getUTCMilliseconds() * 1_000_000 + this.#nanos,
      weekday: DAYS[wallClock.getUTCDay()] as string,
      monthName: MONTHS[wallClock.getUTCMonth()] as string,
      yearDay:
        Math.floor(
          (Date.UTC(year, wallClock.getUTCMonth(), wallClock.getUTCDate()) - Date.UTC(year, 0, 1)) / 86_400_000,
        ) + 1,
      offsetMinutes,
    }
  }

  /** As Go's Time.Format. */
  format(layout: string, steps: StepBudget): string {
    const parts = this.parts()
    return layout.replace(ELEMENT, (element) => {
      steps.spend(element === 'MST' && !this.#utc ? ZONE_NAME_STEPS : ELEMENT_STEPS)
      return this.#element(element, parts)
    })
  }

  #element(element: string, parts: ReturnType<GoTime['parts']>): string {
    const { year, month, day, hour, minute, second, nanosecond, weekday, monthName, yearDay, offsetMinutes } = parts
    const pad2 = (number: number, fill = '0'): string => String(number).padStart(2, fill)
    if (element.startsWith('.') || element.startsWith(',')) return fraction(element, nanosecond)
    if (element.startsWith('Z07') || element.startsWith('-07')) return zoneOffset(element, offsetMinutes)
    switch (element) {
      case 'January':
        return monthName
      case 'Jan':
        return monthName.slice(0, 3)
      case '1':
        return String(month)
      case '01':
        return pad2(month)
      case 'Monday':
        return weekday
      case 'Mon':
        return weekday.slice(0, 3)
      case '2':
        return String(day)
      case '_2':
        return pad2(day, ' ')
      case '02':
        return pad2(day)
      case '002':
        return String(yearDay).padStart(3, '0')
      case '__2':
        return String(yearDay).padStart(3, ' ')
      case '15':
        return pad2(hour)
      case '3':
        return String(hour % 12 || 12)
      case '03':
        return pad2(hour % 12 || 12)
      case '4':
        return String(minute)
      case '04':
        return pad2(minute)
      case '5':
        return String(second)
      case '05':
        return pad2(second)
      case '2006':
        return String(year).padStart(4, '0')
      case '_2006':
        return `_${String(year).padStart(4, '0')}`
      case '06':
        return pad2(year % 100)
      case 'PM':
        return hour < 12 ? 'AM' : 'PM'
      case 'pm':
        return hour < 12 ? 'am' : 'pm'
      default:
        return this.#zoneName()
    }
  }

  #zoneName(): string {
    if (this.#utc) return 'UTC'
    const parts = new Intl.DateTimeFormat('en-US', { timeZoneName: 'short' }).formatToParts(new Date(this.#ms))
    return parts.find(({ type }) => type === 'timeZoneName')?.value ?? 'UTC'
  }
}

function fraction(element: string, nanosecond: number): string {
  const digits = String(nanosecond)
    .padStart(9, '0')
    .slice(0, element.length - 1)
  if (element[1] === '0') return element.charAt(0) + digits
  const shown = digits.replace(/0+$/, '')
  return shown === '' ? '' : element.charAt(0) + shown
}

function zoneOffset(element: string, offsetMinutes: number): string {
  if (element.startsWith('Z') && offsetMinutes === 0) return 'Z'
  const sign = offsetMinutes < 0 ? '-' : '+'
  const minutes = Math.abs(offsetMinutes)
  const hours = String(Math.floor(minutes / 60)).padStart(2, '0')
  const rest = String(minutes % 60).padStart(2, '0')
  const form = element.slice(3)
  if (form === '') return sign + hours
  const colon = form.startsWith(':') ? ':' : ''
  return `${sign}${hours}${colon}${rest}${form.length > 3 ? `${colon}00` : ''}`
}
