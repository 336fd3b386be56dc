/**
 * Creates the process's pino logger, with pretty and JSON output.
 *
 * Control characters in untrusted text are escaped in both formats. `log-writer.ts` writes the lines.
 */
import pino from 'pino'
import { LogWriter } from './log-writer.ts'
import { printable, printableLines, printableStack } from './printable.ts'

const COLOURS: Readonly<Record<number, string>> = { 20: '90', 30: '36', 40: '33', 50: '31', 60: '31;1' }
/** Fields that the pretty form shows in another way, or not at all. */
const HIDDEN_FIELDS: ReadonlySet<string> = new Set(['level', 'time', 'pid', 'hostname', 'msg'])

/** The time that a process gets after its last flush to set its exit status. */
const EXIT_GRACE_MS = 500

export interface LogOptions {
  readonly level: string
  readonly format: 'pretty' | 'json'
  /** File descriptor; 2 is standard error. */
  readonly descriptor: number
  /** Whether the pretty form may use colours. */
  readonly colours: boolean
}

/** A logger, and a way to flush it before the process ends. */
export interface ProcessLog {
  readonly log: pino.Logger
  /** Writes raw text between the log lines. */
  write(text: string): void
  /** Resolves when all lines are written, or with false after a timeout. */
  flush(): Promise<boolean>
}

export function createLog({ level, format, descriptor, colours }: LogOptions): ProcessLog {
  const writer = new LogWriter(descriptor)
  const pretty = { write: (line: string) => writer.write(prettyLine(line, colours)) }
  // JSON already escapes most control characters, and the rest are escaped in the same syntax.
  const json = { write: (line: string) => writer.write(printableLines(line)) }
  return {
    log: pino({ level }, format === 'json' ? json : pretty),
    write: (text) => writer.write(text),
    flush: () => writer.flush(),
  }
}

/** Formats the reason why a process ends as one JSON log line, including its line feed. */
export function fatalLine(message: string, fields: object): string {
  let line = ''
  const capture = (text: string): void => {
    line = printableLines(text)
  }
  pino({}, { write: capture }).fatal(fields, message)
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
  const colouredLabel = colours ? `\u001b[${COLOURS[level] ?? '0'}m${label}\u001b[0m` : label
  return `${time} ${colouredLabel} ${printable(String(record['msg'] ?? ''))}${fields.join('')}\n`
}

/** Formats a value without quotes if that is unambiguous. An error is shown as its stack, if it has one. */
function fieldText(value: unknown): string {
  if (typeof value === 'object' && value !== null && 'stack' in value) return printableStack(String(value.stack))
  const isBare = typeof value === 'string' && /^[^\s"=]+$/.test(value)
  return printable(isBare ? value : JSON.stringify(value))
}

/**
 * Makes the process exit after its last flush has failed. Node.js waits for a write to a full pipe even in `process.exit`. Only an exec of
 * another program ends that write and keeps the exit status.
 */
export function exitDespiteBlockedLog(): void {
  process.once('exit', (status) => {
    process.execve?.(process.execPath, [process.execPath, '-e', `process.exit(${status})`], {})
  })
  setTimeout(() => process.exit(), EXIT_GRACE_MS).unref()
}
