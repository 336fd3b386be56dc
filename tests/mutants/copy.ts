/**
 * A copy of the source tree into which bugs are injected, so that the original is never modified.
 *
 * Creates the copy, injects one bug at a time, and removes the copy even if the process is interrupted.
 */
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type Bug, fits, plant } from './bug.ts'
import type { RunKind } from './seeds.ts'

export const ROOT = join(import.meta.dirname, '..', '..')
const COPIED = ['src', 'tests', 'bin', 'package.json', 'tsconfig.json', 'vitest.config.ts']

export class Copy {
  readonly folder = mkdtempSync(join(tmpdir(), 'muster-mutants-'))
  /** The kinds of run in which the bugs show that were planted last. */
  runs: readonly RunKind[] = []
  readonly #remove = (): void => rmSync(this.folder, { recursive: true, force: true })
  /** Files that have bugs in them now, and how they were. */
  readonly #healthy = new Map<string, string>()

  constructor() {
    process.on('exit', this.#remove)
    for (const name of COPIED) cpSync(join(ROOT, name), join(this.folder, name), { recursive: true })
    symlinkSync(join(ROOT, 'node_modules'), join(this.folder, 'node_modules'))
    // No test that looks for a bug starts a command, so nothing has to be built here.
    mkdirSync(join(this.folder, 'scripts'))
    this.#write('scripts/setup.mjs', '')
  }

  /** Puts `bugs` in, in place of those before. */
  plant(bugs: readonly Bug[]): void {
    this.heal()
    const kinds = bugs.flatMap(runsOf)
    this.runs = [...new Set(kinds)]
    for (const bug of bugs) {
      const text = this.#read(bug.file)
      if (!this.#healthy.has(bug.file)) this.#healthy.set(bug.file, text)
      this.#write(bug.file, plant(bug, text))
    }
  }

  /** Takes all bugs out. */
  heal(): void {
    for (const [file, text] of this.#healthy) this.#write(file, text)
    this.#healthy.clear()
  }

  /** Writes the file of `bug`, with the bug in it, under a name of its own beside the healthy one. */
  plantBeside(bug: Bug, number: number): void {
    this.#write(bug.file.replace(/\.ts$/, `.bug-${number}.ts`), plant(bug, this.#read(bug.file)))
  }

  /** Deletes the copy. */
  remove(): void {
    process.off('exit', this.#remove)
    this.#remove()
  }

  #read(path: string): string {
    return readFileSync(join(this.folder, path), 'utf8')
  }

  #write(path: string, text: string): void {
    writeFileSync(join(this.folder, path), text)
  }
}

function runsOf({ regression, needsOperator }: Bug): RunKind[] {
  if (regression !== undefined) return [regression.kind]
  return needsOperator === true ? ['lifecycle'] : ['changing', 'small']
}

/** Shares `bugs` out into as few groups as can be planted together: two that change the same piece cannot. */
export function groupsOf(bugs: readonly Bug[]): readonly (readonly Bug[])[] {
  const groups: { readonly bugs: Bug[]; readonly texts: Map<string, string> }[] = []
  for (const bug of bugs) {
    const textIn = (group: (typeof groups)[number]): string => group.texts.get(bug.file) ?? sourceOf(bug.file)
    let group = groups.find((one) => fits(bug, textIn(one)))
    if (group === undefined) {
      group = { bugs: [], texts: new Map() }
      groups.push(group)
    }
    group.texts.set(bug.file, plant(bug, textIn(group)))
    group.bugs.push(bug)
  }
  return groups.map((one) => one.bugs)
}

/** A file as it stands in the tree. */
export function sourceOf(path: string): string {
  return readFileSync(join(ROOT, path), 'utf8')
}
