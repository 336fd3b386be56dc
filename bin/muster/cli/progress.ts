/**
 * Shows the progress of an import or export: one line updated in place on a terminal, periodic lines elsewhere, or JSON.
 *
 * Progress goes to standard error and the result to standard output. With `--json`, everything goes to standard output.
 */

import process from 'node:process'
import type {
  NoteCode,
  ProgressReporter,
  TransferCounts,
  TransferPhase,
} from '../../../src/agents/transfer/progress.ts'
import { printable, printableStack } from '../../../src/platform/printable.ts'
import { print } from './output.ts'

const TERMINAL_INTERVAL_MS = 200
const LOG_INTERVAL_MS = 5_000
const BAR_CHARS = 24
/** The minimum time before the same note is printed again. */
const NOTE_REPEAT_MS = 5_000

const LABELS: Readonly<Record<TransferPhase, string>> = {
  looking: 'looking at both sides',
  copying: 'copying',
  following: 'following',
  verifying: 'verifying',
  writing: 'writing',
  done: 'done',
}

/** The progress display of one transfer. Call `end` before the process exits. */
export class ProgressDisplay implements ProgressReporter {
  readonly #json: boolean
  readonly #counts: TransferCounts
  readonly #isTerminal: boolean
  readonly #timer: NodeJS.Timeout
  readonly #lastPrintedMsByNote = new Map<string, number>()
  #phase: TransferPhase = 'looking'
  #total: number | undefined
  #lineShown = false
  #rateSampleMs = performance.now()
  #rateSampleCount = 0
  #rate = 0

  constructor(counts: TransferCounts, json: boolean) {
    this.#counts = counts
    this.#json = json
    this.#isTerminal = !json && process.stderr.isTTY === true
    this.#timer = setInterval(() => this.#render(), this.#isTerminal ? TERMINAL_INTERVAL_MS : LOG_INTERVAL_MS)
  }

  /** Sets the total number of nodes, once it is known. */
  setTotal(nodes: number): void {
    this.#total = nodes
  }

  get currentPhase(): TransferPhase {
    return this.#phase
  }

  phase(phase: TransferPhase): void {
    if (phase === this.#phase && phase !== 'looking') return
    this.#phase = phase
    if (this.#json) this.#printJson({ event: 'phase', phase })
    else if (this.#isTerminal) this.#render()
    else this.#printLine(`${LABELS[phase]}${this.#total === undefined ? '' : ` ${formatCount(this.#total)} nodes`}`)
  }

  note(code: NoteCode, text: string): void {
    const key = `${code} ${text}`
    const nowMs = performance.now()
    if (nowMs - (this.#lastPrintedMsByNote.get(key) ?? Number.NEGATIVE_INFINITY) < NOTE_REPEAT_MS) return
    if (this.#lastPrintedMsByNote.size > 1_000) this.#lastPrintedMsByNote.clear()
    this.#lastPrintedMsByNote.set(key, nowMs)
    if (this.#json) this.#printJson({ event: 'note', code, text })
    else this.#printLine(printable(text))
  }

  /** Prints a message from the command itself on standard error. */
  printMessage(text: string): void {
    if (this.#json) this.#printJson({ event: 'say', text })
    else this.#printLine(printableStack(text))
  }

  /** Prints the result on standard output: `fields` as JSON with `--json`, otherwise `lines`. */
  printResult(fields: object, lines: readonly string[]): void {
    this.#clear()
    if (this.#json) this.#printJson({ event: 'result', ...fields })
    else for (const line of lines) print(printable(line))
  }

  end(): void {
    clearInterval(this.#timer)
    this.#clear()
  }

  #render(): void {
    const { read, written, equal, removed, events, behind, compared, left } = this.#counts
    if (this.#json) {
      this.#printJson({ event: 'progress', phase: this.#phase, ...this.#counts })
      return
    }
    const done = this.#phase === 'verifying' ? compared : this.#phase === 'following' ? events : read
    this.#updateRate(done)
    const parts = [LABELS[this.#phase]]
    if (this.#phase === 'following') parts.push(`${formatCount(events)} changes`, `${formatCount(behind)} behind`)
    else if (this.#phase === 'verifying') parts.push(`${formatCount(compared)} compared`)
    else
      parts.push(
        this.#formatBar(read),
        `${formatCount(read)} read`,
        `${formatCount(written)} written`,
        `${formatCount(equal)} equal`,
      )
    if (left > 0) parts.push(`${formatCount(left)} differ, looking again`)
    if (removed > 0) parts.push(`${formatCount(removed)} removed`)
    if (this.#rate > 0) parts.push(`${formatCount(this.#rate)}/s`)
    const text = parts.filter((part) => part !== '').join('  ')
    if (!this.#isTerminal) {
      this.#printLine(text)
      return
    }
    process.stderr.write(`\r\x1b[K${text.slice(0, (process.stderr.columns ?? 80) - 1)}`)
    this.#lineShown = true
  }

  #formatBar(read: number): string {
    if (this.#total === undefined || this.#total === 0) return ''
    const fraction = Math.min(1, read / this.#total)
    const full = Math.round(fraction * BAR_CHARS)
    return `[${'#'.repeat(full)}${'.'.repeat(BAR_CHARS - full)}] ${Math.floor(fraction * 100)}%`
  }

  #updateRate(done: number): void {
    const nowMs = performance.now()
    if (done < this.#rateSampleCount) this.#rateSampleCount = 0
    if (nowMs - this.#rateSampleMs < 1_000) return
    this.#rate = Math.round(((done - this.#rateSampleCount) * 1000) / (nowMs - this.#rateSampleMs))
    this.#rateSampleMs = nowMs
    this.#rateSampleCount = done
  }

  #printLine(text: string): void {
    this.#clear()
    process.stderr.write(`${text}\n`)
  }

  #clear(): void {
    if (this.#lineShown) process.stderr.write('\r\x1b[K')
    this.#lineShown = false
  }

  #printJson(fields: object): void {
    print(JSON.stringify(fields))
  }
}

/** Formats a number with thousands separators, such as 1,234,567. */
export function formatCount(count: number): string {
  return count.toLocaleString('en')
}
