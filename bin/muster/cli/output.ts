/**
 * Standard output of the commands. Keys, values and names may hold anything, so a terminal gets control characters escaped. A pipe or a
 * file gets the exact bytes.
 */
import process from 'node:process'
import { printable, printableLines } from '../../../src/platform/printable.ts'

/** Line feeds and tabs stay. */
export function write(text: string): boolean {
  return process.stdout.write(process.stdout.isTTY ? printableLines(text) : text)
}

/** As `write`, with a line feed at the end. */
export function print(text: string): void {
  write(`${text}\n`)
}

/** One name a line. On a terminal, a line feed in a name cannot pose as the next one. */
export function printNames(names: readonly string[]): void {
  for (const name of names) print(process.stdout.isTTY ? printable(name) : name)
}

/** Lines for people, in a pipe too. They may hold names that others chose, as of members and users. */
export function printLine(...lines: readonly string[]): void {
  for (const line of lines) print(printable(line))
}

/** A table as text, with its columns aligned. */
export function columns(table: readonly (readonly string[])[]): string {
  const rows = table.map((cells) => cells.map(printable))
  const widths = rows[0]?.map((_, at) => rows.reduce((most, cells) => Math.max(most, cells[at]?.length ?? 0), 0))
  const lines = rows.map((cells) => cells.map((cell, at) => cell.padEnd(widths?.[at] ?? 0)).join('  '))
  return lines.map((line) => `${line.trimEnd()}\n`).join('')
}
