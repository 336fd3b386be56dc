/**
 * Records all client requests and responses for one key, as operations on its value.
 *
 * Derives the state before and after each operation from its response. Every response of the v2 API includes the value that the request
 * found, so a history has little ambiguity.
 */
import type { AnswerBody, Asked } from './ask.ts'
import { checkLinearizable, type Operation, type State, type Verdict } from './linearizable.ts'

const NOT_FOUND = 100
const COMPARE_FAILED = 101

export type Request =
  | { readonly is: 'read' }
  | { readonly is: 'delete' }
  /** `ifValue`: only where this value is found. No value is written twice. */
  | { readonly is: 'write'; readonly value: string; readonly ifValue?: string }

export class KeyHistory {
  readonly #operations: (Operation & { readonly writes?: string })[] = []
  readonly #seen = new Set<State>()

  get size(): number {
    return this.#operations.length
  }

  /** Notes a request and its fate. Returns false when the answer is none that there may be. */
  add(request: Request, { calledMs, returnedMs, fate }: Asked): boolean {
    if (fate.is === 'refused') return true
    if (fate.is === 'unknown') {
      if (request.is !== 'read') this.#note(request, calledMs, Number.POSITIVE_INFINITY, undefined)
      return true
    }
    const found = foundBy(request, fate.body)
    if (found === undefined) return false
    this.#note(request, calledMs, returnedMs, found)
    return true
  }

  /**
   * Whether there is an order that explains it all. A write of unknown fate whose value nobody found is left out, since it
   * explains nothing: whatever it could have been found by would have named it.
   */
  check(): Verdict {
    return checkLinearizable(
      this.#operations.filter(({ returnedMs, writes }) => {
        return returnedMs !== Number.POSITIVE_INFINITY || writes === undefined || this.#seen.has(writes)
      }),
    )
  }

  /** The operations around this one, for a report. */
  around(operation: Operation): string {
    return this.#operations
      .filter(({ calledMs, returnedMs }) => {
        return calledMs <= operation.returnedMs + 50 && returnedMs >= operation.calledMs - 50
      })
      .sort((a, b) => a.calledMs - b.calledMs)
      .map(({ calledMs, returnedMs, text }) => `  ${calledMs.toFixed(1)} to ${returnedMs.toFixed(1)}: ${text}`)
      .join('\n')
  }

  #note(request: Request, calledMs: number, returnedMs: number, found: State | undefined): void {
    const text = `${request.is}${'value' in request ? ` ${request.value}` : ''}${found === undefined ? '' : ` found ${found}`}`
    const apply = (state: State): State | undefined => {
      if (found !== undefined && found !== state) return undefined
      return after(request, state)
    }
    if (found !== undefined) this.#seen.add(found)
    const writes = request.is === 'write' ? { writes: request.value } : {}
    this.#operations.push({ calledMs, returnedMs, text, apply, ...writes })
  }
}

function after(request: Request, state: State): State {
  if (request.is === 'read') return state
  if (request.is === 'delete') return null
  return request.ifValue === undefined || request.ifValue === state ? request.value : state
}

/** The value before the request, as the answer tells it; undefined when it is no answer to this request. */
function foundBy(request: Request, body: AnswerBody): State | undefined {
  const condition = request.is === 'write' ? request.ifValue : undefined
  if (body.errorCode === NOT_FOUND && (request.is !== 'write' || condition !== undefined)) return null
  if (body.errorCode === COMPARE_FAILED && condition !== undefined) {
    const found = /^\[.* != (.*)\]$/.exec(body.cause ?? '')?.[1]
    return found === condition ? undefined : found
  }
  if (body.errorCode !== undefined) return undefined
  if (request.is === 'read') return body.node?.value
  const found = body.prevNode?.value ?? null
  return condition === undefined || found === condition ? found : undefined
}
