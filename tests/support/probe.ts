/**
 * Repeatedly sends a member the same small request, to detect whether it ever stops responding.
 *
 * Measures the CPU time that the member used while a request was waiting, so a busy machine is not mistaken for a stall.
 */
import { readFileSync } from 'node:fs'
import { setTimeout as wait } from 'node:timers/promises'
import { KeysClient } from './keys-client.ts'

const PACE_MS = 10

export class Probe {
  readonly #client = new KeysClient(1)
  readonly #pid: number
  readonly #url: string
  readonly #key: string
  readonly #loop: Promise<void>
  #stopped = false
  /** Answers so far. */
  answers = 0
  /** The most CPU time that the member's main thread took between a question and its answer. */
  worstMs = 0
  /** Answers other than 200, and errors. */
  readonly problems: string[] = []

  constructor(url: string, key: string, pid: number) {
    this.#pid = pid
    this.#url = url
    this.#key = key
    this.#loop = this.#run()
  }

  async stop(): Promise<void> {
    this.#stopped = true
    await this.#loop
    await this.#client.close()
  }

  async #run(): Promise<void> {
    while (!this.#stopped) {
      const fromMs = mainThreadMs(this.#pid)
      try {
        const { status, body } = await this.#client.get(this.#url, this.#key)
        if (status !== 200) this.problems.push(`${status} ${JSON.stringify(body)}`)
        this.answers++
      } catch (error) {
        this.problems.push(String(error))
      }
      const toMs = mainThreadMs(this.#pid)
      await wait(PACE_MS)
      this.worstMs = Math.max(this.worstMs, toMs - fromMs)
    }
  }
}

/** Linux only. It counts in hundredths of a second. */
function mainThreadMs(pid: number): number {
  const text = readFileSync(`/proc/${pid}/task/${pid}/stat`, 'utf8')
  const fields = text.slice(text.lastIndexOf(')') + 2).split(' ')
  return 10 * (Number(fields[11]) + Number(fields[12]))
}
