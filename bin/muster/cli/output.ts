/**
 * Writes to standard output. Keys, values and names may contain anything, so control characters are escaped on a terminal. A pipe or a file
 * gets the exact bytes.
 */
import process from 'node:process'
import { printable, printableLines } from '../../../src/platform/printable.ts'

/** Writes text. Line feeds and tabs are never escaped. */
export function write(text: string): boolean {
  return process.stdout.write(process.stdout.isTTY ? printableLines(text) : text)
}

/** Like `write`, with a trailing line feed. */
export function print(text: string): void {
  write(`${text}\n`)
}

/** Prints one name per line. On a terminal, line feeds are escaped so that one name cannot look like two. */
export function printNames(names: readonly string[]): void {
  for (const name of names) print(process.stdout.isTTY ? printable(name) : name)
}

/** Prints human-readable lines, escaped even in a pipe. They may contain untrusted text, such as member names and usernames. */
export function printLine(...lines: readonly string[]): void {
  for (const line of lines) print(printable(line))
}

/** Formats a table with aligned columns. */
export function formatTable(table: readonly (readonly string[])[]): string {
  const rows = table.map((cells) => cells.map(printable))
  const widths = rows[0]?.map((_, at) => rows.reduce((most, cells) => Math.max(most, cells[at]?.length ?? 0), 0))
  const lines = rows.map((cells) => cells.map((cell, at) => cell.padEnd(widths?.[at] ?? 0)).join('  '))
  return lines.map((line) => `${line.trimEnd()}\n`).join('')
}
