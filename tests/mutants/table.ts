/**
 * The table in `tests/sim/README.md` that lists each bug and the checker or test that detects it.
 *
 * Locates, writes and parses the table. The next run reads from it which seed detected each bug.
 */
import type { Bug, Risk } from './bug.ts'

export const PAGE = 'tests/sim/README.md'

const BEGIN = '<!-- mutants: written by `npm run mutants -- --write` -->'
const END = '<!-- /mutants -->'
const HEAD = '| Bug | Puts at risk | Seen by | After seeds |\n|---|---|---|---|\n'
const NOBODY = '**nobody**'

/** Who saw a bug. */
export interface Sight {
  /** Undefined: nobody. */
  readonly by: string | undefined
  /** Of the simulator only: after how many, or how many were run in vain. */
  readonly seeds: number | undefined
}

/** What the page says of each bug, by name. */
export function readTable(page: string): Map<string, Sight> {
  const sights = new Map<string, Sight>()
  for (const line of tableOf(page).split('\n')) {
    const [, name, , by, seeds] = line.split(/(?<!\\)\|/).map((cell) => cell.trim().replaceAll('\\|', '|'))
    if (name === undefined || by === undefined || seeds === undefined || /^(Bug|-+)$/.test(name)) continue
    sights.set(name, { by: by === NOBODY ? undefined : by, seeds: seeds === '' ? undefined : Number(seeds) })
  }
  return sights
}

/** The page with the table of `bugs`, of which some may not have been looked for yet. */
export function writeTable(page: string, bugs: readonly Bug[], sights: ReadonlyMap<string, Sight>): string {
  const rows = bugs.map(({ name, risks }) => rowOf(name, risks, sights.get(name)))
  const table = `${BEGIN}\n${HEAD}${rows.join('')}${END}`
  return page.replace(`${BEGIN}${tableOf(page)}${END}`, () => table)
}

function rowOf(name: string, risks: Risk, sight: Sight | undefined): string {
  const cells = [name, risks === 'neither' ? '' : risks, sight?.by ?? NOBODY, String(sight?.seeds ?? '')]
  return `| ${cells.map((cell) => cell.replaceAll('|', '\\|')).join(' | ')} |\n`
}

function tableOf(page: string): string {
  const from = page.indexOf(BEGIN)
  const to = page.indexOf(END)
  if (from < 0 || to < from) throw new Error(`${PAGE} has no place for the table: put "${BEGIN}" and "${END}" into it`)
  return page.slice(from + BEGIN.length, to)
}
