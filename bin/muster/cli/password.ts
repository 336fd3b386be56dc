/**
 * Prompts for a password. On a terminal the input is not echoed. Otherwise the password is the next line of standard input.
 */

import { Buffer } from 'node:buffer'
import { readSync } from 'node:fs'
import { constants } from 'node:os'
import process from 'node:process'
import { createInterface } from 'node:readline'
import { setTimeout as wait } from 'node:timers/promises'

/** The longest password accepted. Longer input is assumed to be a mistake. */
const BYTES_MAX = 64 * 1024
/** How often an empty pipe is polled. */
const POLL_INTERVAL_MS = 10

const LINE_END = 0x0a
const EXIT_SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const

/** Lines that were pasted together with an earlier line, kept for the next prompt. */
const pastedLines: string[] = []

/**
 * Returns the trimmed password, or an empty string at the end of input. Later input stays unread. Ctrl-C or a signal exits the process with
 * 128 plus the signal number. The command's own handlers are bypassed, because its work has not begun.
 * @param output Where the prompt is written. Usually standard error, where it cannot be mistaken for a value. etcdctl's commands use
 * standard output.
 */
export async function promptPassword(prompt: string, output: NodeJS.WriteStream): Promise<string> {
  const { stdin } = process
  const isTerminal = stdin.isTTY === true
  const restore = (): void => {
    if (isTerminal) stdin.setRawMode(false)
    output.write('\n')
  }
  const exitOnSignal = (signal: NodeJS.Signals): void => {
    restore()
    process.exit(128 + constants.signals[signal])
  }
  for (const signal of EXIT_SIGNALS) process.prependListener(signal, exitOnSignal)
  if (isTerminal) stdin.setRawMode(true)
  output.write(prompt)
  try {
    const line = isTerminal ? await readTerminalLine(() => exitOnSignal('SIGINT')) : String(await readPipedLine())
    if (Buffer.byteLength(line) > BYTES_MAX) throw new Error('a password is no longer than 64 KiB')
    return line.trim()
  } finally {
    restore()
    for (const signal of EXIT_SIGNALS) process.off(signal, exitOnSignal)
  }
}

/**
 * Reads one byte at a time, so that the remaining input is left for the next reader: another prompt, a value, or a child process.
 *
 * `process.stdin` has been opened by now, so the pipe is non-blocking and returns EAGAIN when it is empty.
 */
async function readPipedLine(): Promise<Buffer> {
  const line: number[] = []
  const byte = Buffer.alloc(1)
  for (;;) {
    try {
      if (readSync(0, byte) === 0 || byte[0] === LINE_END) return Buffer.from(line)
      line.push(byte[0] as number)
      if (line.length > BYTES_MAX) return Buffer.from(line)
    } catch (error) {
      if (!(error instanceof Error && 'code' in error)) throw error
      // Treat closed or unreadable input as the end of input.
      if (error.code !== 'EAGAIN' && error.code !== 'EINTR') return Buffer.from(line)
      await wait(POLL_INTERVAL_MS)
    }
  }
}

/** @param interrupt Called on Ctrl-C, because a terminal in raw mode sends no SIGINT. */
async function readTerminalLine(interrupt: () => void): Promise<string> {
  if (pastedLines.length === 0) {
    // Without an output stream, nothing is echoed.
    using lines = createInterface({ input: process.stdin, terminal: true, historySize: 0 })
    await new Promise((done) =>
      lines
        .on('line', (line) => done(pastedLines.push(line)))
        .on('close', done)
        .on('SIGINT', interrupt),
    )
  }
  return pastedLines.shift() ?? ''
}
