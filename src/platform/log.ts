/**
 * The log of a process: levels, and the two forms of a line.
 *
 * Owns: the pino instance, the pretty form, the JSON line of a process that ends, and that text of others stays text everywhere. Leaves to others: getting lines out (`log-writer.ts`), what is worth a line.
 */
import pino from 'pino'
import { LogWriter } from './log-writer.ts'
import { printable, printableLines, printableStack } from './printable.ts'

const COLOURS: Readonly<Record<number, string>> = { 20: '90', 30: '36', 40: '33', 50: '31', 60: '31;1' }
/** Fields that the pretty form shows in another way, or not at all. */
const HIDDEN_FIELDS: ReadonlySet<string> = new Set(['level', 'time', 'pid', 'hostname', 'msg'])

/** What a process gets after its last flush to set its exit status. */
const LAST_STEPS_MS = 500

export interface LogOptions {
  readonly level: string
  readonly format: 'pretty' | 'json'
  /** File descriptor; 2 is standard error. */
  readonly descriptor: number
  /** Whether the pretty form may use colours. */
  readonly colours: boolean
}

/** A log, and a way to have everything written before the process ends. */
export interface ProcessLog {
  readonly log: pino.Logger
  /** Puts text between the lines as it is. */
  write(text: string): void
  /** Resolves when all lines are written, or with false when their reader has had time enough. */
  flush(): Promise<boolean>
}

export function createLog({ level, format, descriptor, colours }: LogOptions): ProcessLog {
  const writer = new LogWriter(descriptor)
  const pretty = { write: (line: string) => writer.write(prettyLine(line, colours)) }
  // JSON escapes most of it already, and takes the rest in the same form.
  const json = { write: (line: string) => writer.write(printableLines(line)) }
  return {
    log: pino({ level }, format === 'json' ? json : pretty),
    write: (text) => writer.write(text),
    flush: () => writer.flush(),
  }
}

/** Why a process ends, as one JSON line like those before it, with its line feed. */
export function fatalLine(message: string, fields: object): string {
  let line = ''
  const keep = (text: string): void => {
    line = printableLines(text)
  }
  pino({}, { write: keep }).fatal(fields, message)
  return line
}

/** One JSON line of pino as `TIME LEVEL message field=value …`. */
export function prettyLine(json: string, colours: boolean): string {
  const record = JSON.parse(json) as Record<string, unknown>
  const level = Number(record['level'])
  const label = (pino.levels.labels[level] ?? String(level)).padEnd(5)
  const fields = Object.entries(record)
    .filter(([name]) => !HIDDEN_FIELDS.has(name))
    .map(([name, value]) => ` ${name}=${fieldText(value)}`)
  const time = new Date(Number(record['time'])).toISOString()
  const painted = colours ? `\u001b[${COLOURS[level] ?? '0'}m${label}\u001b[0m` : label
  return `${time} ${painted} ${printable(String(record['msg'] ?? ''))}${fields.join('')}\n`
}

/** Bare when that is unambiguous; an error by its stack when it has one, since that is what one looks for. */
function fieldText(value: unknown): string {
  if (typeof value === 'object' && value !== null && 'stack' in value) return printableStack(String(value.stack))
  const isBare = typeof value === 'string' && /^[^\s"=]+$/.test(value)
  return printable(isBare ? value : JSON.stringify(value))
}

/**
 * For a process that is about to end, and whose last flush has failed. Node.js waits for a write to a full pipe even in `process.exit`. Only
 * becoming another program ends that write and keeps the exit status.
 */
export function endWithoutLog(): void {
  process.once('exit', (status) => {
    process.execve?.(process.execPath, [process.execPath, '-e', `process.exit(${status})`], {})
  })
  setTimeout(() => process.exit(), LAST_STEPS_MS).unref()
}
