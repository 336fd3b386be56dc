/**
 * Asks for a password: on a terminal without showing it, else the next line of standard input.
 *
 * Owns: the prompt, standard input while it is read, signals meanwhile. Leaves to others: what the password is for.
 */

import { Buffer } from 'node:buffer'
import { readSync } from 'node:fs'
import { constants } from 'node:os'
import process from 'node:process'
import { createInterface } from 'node:readline'
import { setTimeout as wait } from 'node:timers/promises'

/** Bytes that are taken; more is no password but a mistake. */
const BYTES_MAX = 64 * 1024
/** How often a pipe that is empty is looked at again. Milliseconds. */
const LOOK_MS = 10

const LINE_END = 0x0a
const ENDING = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const

/** Lines that came together with an earlier one, for the next prompt. */
const pasted: string[] = []

/**
 * The password without blanks around it; empty when input ends. What follows on standard input stays there. Ctrl-C and signals end the
 * process, with 128 and the signal's number, whatever a command does about them otherwise: it has not begun.
 * @param shown where the prompt goes: standard error, where it is never taken for a value; etcdctl's commands have it in their output.
 */
export async function askPassword(prompt: string, shown: NodeJS.WriteStream): Promise<string> {
  const { stdin } = process
  const isTerminal = stdin.isTTY === true
  const restore = (): void => {
    if (isTerminal) stdin.setRawMode(false)
    shown.write('\n')
  }
  const end = (signal: NodeJS.Signals): void => {
    restore()
    process.exit(128 + constants.signals[signal])
  }
  for (const signal of ENDING) process.prependListener(signal, end)
  if (isTerminal) stdin.setRawMode(true)
  shown.write(prompt)
  try {
    const line = isTerminal ? await typedLine(() => end('SIGINT')) : String(await pipedLine())
    if (Buffer.byteLength(line) > BYTES_MAX) throw new Error('a password is no longer than 64 KiB')
    return line.trim()
  } finally {
    restore()
    for (const signal of ENDING) process.off(signal, end)
  }
}

/**
 * Byte by byte, so that what follows is there for whoever reads next: another question, a value, a command that we start.
 *
 * Standard input is a stream by now, and its pipe says when it is empty instead of holding everything up.
 */
async function pipedLine(): Promise<Buffer> {
  const line: number[] = []
  const byte = Buffer.alloc(1)
  for (;;) {
    try {
      if (readSync(0, byte) === 0 || byte[0] === LINE_END) return Buffer.from(line)
      line.push(byte[0] as number)
      if (line.length > BYTES_MAX) return Buffer.from(line)
    } catch (error) {
      if (!(error instanceof Error && 'code' in error)) throw error
      // Closed, or nothing that can be read: the same as empty.
      if (error.code !== 'EAGAIN' && error.code !== 'EINTR') return Buffer.from(line)
      await wait(LOOK_MS)
    }
  }
}

/** @param interrupt Ctrl-C: the terminal sends no signal while its keys come one by one. */
async function typedLine(interrupt: () => void): Promise<string> {
  if (pasted.length === 0) {
    // Without an output nothing is echoed.
    using lines = createInterface({ input: process.stdin, terminal: true, historySize: 0 })
    await new Promise((done) =>
      lines
        .on('line', (line) => done(pasted.push(line)))
        .on('close', done)
        .on('SIGINT', interrupt),
    )
  }
  return pasted.shift() ?? ''
}
