/** Bugs in the lifecycle of a supervised program, with at least one for each lifecycle rule. */
import type { Bug } from './bug.ts'

function bug(name: string, file: string, find: string, put: string): Bug {
  const test = 'tests/lifecycle/rules.test.ts'
  return { name: `the supervisor ${name}`, file: `src/lifecycle/${file}.ts`, find, put, risks: 'neither', test }
}

export const SUPERVISOR_BUGS: readonly Bug[] = [
  bug('stops a program that is still listed', 'lifecycle', "(isPlanned && this.traffic === 'none')", 'isPlanned'),
  bug('gives readers no time to notice', 'traffic', 'nowMs + this.#settings.lingerMs', 'nowMs'),
  bug('believes the confirmation of an earlier unlisting', 'traffic', 'id === this.#id', 'id <= this.#id'),
  bug('waits for ever for a store that is away', 'traffic', 'nowMs + this.#settings.unlistTimeoutMs', 'NEVER'),
  bug(
    'lists a program before its check has passed',
    'lifecycle',
    '=== undefined) return starting',
    "=== undefined) return { kind: 'list' }",
  ),
  bug(
    'counts a check of the previous program',
    'lifecycle',
    'input.id !== this.#checkId',
    'this.#checkId === undefined',
  ),
  bug(
    'sends a second stop signal',
    'lifecycle',
    "isPlanned = this.#phase === 'running'",
    "isPlanned = (this.#phase === 'running' || (this.#phase === 'stopping' && this.#isHeld))",
  ),
  bug(
    'starts a program before the last has exited',
    'lifecycle',
    '!this.isStartPending || this.#hasProcess',
    "!this.isStartPending || this.#phase === 'running'",
  ),
]
