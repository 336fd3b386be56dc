/**
 * Runs a command in its own pseudo-terminal, using `script` from util-linux. Captures the output and sends keystrokes.
 *
 * Contains no assertions.
 */
import { execFileSync } from 'node:child_process'
import type { Child } from './child.ts'
import { startChild } from './scratch.ts'

/** Whether there is a program that makes terminals. */
export function hasTerminals(): boolean {
  try {
    return execFileSync('script', ['--version'], { encoding: 'utf8' }).includes('util-linux')
  } catch {
    return false
  }
}

export class Terminal {
  readonly #child: Child

  /** Runs a line of shell; it ends with the test. */
  constructor(line: string, env: NodeJS.ProcessEnv) {
    this.#child = startChild('script', ['-qefc', line, '/dev/null'], { env: { SHELL: '/bin/sh', ...env }, input: true })
  }

  /** The status of what ran. */
  get exited(): Promise<number | null> {
    return this.#child.exited.then(({ code }) => code)
  }

  /** Everything that was shown. */
  get shown(): string {
    return this.#child.stdout
  }

  type(keys: string): void {
    this.#child.write(keys)
  }

  untilShown(pattern: RegExp): Promise<RegExpExecArray> {
    return this.#child.untilOutput(pattern)
  }
}
