/**
 * One member: a real `musterd` in its own network namespace, with its own small disk and an adjustable wall clock.
 *
 * Controls the process and its restarts, the disk and the clock. Other files decide when faults happen.
 */

import { execFileSync } from 'node:child_process'
import { mkdirSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Child, NODE } from '../support/child.ts'
import { MUSTERD } from '../support/commands.ts'
import { namespaceOf } from './network.ts'
import { peerAddress, wireAddress } from './wires.ts'

/** `/run` is private to this run; see `faults.long.test.ts`. */
const FOLDER = '/run/muster'
/** Room for the history and the log that a run writes, several times over. */
const DISK_MIB = 512
/** In the words of LevelDB, and of Node.js. */
const DISK_FULL = /no space left on device/i
/** The dynamic linker knows what `$LIB` is on this machine. */
const LIBFAKETIME = '/usr/$LIB/faketime/libfaketimeMT.so.1'

export class Member {
  readonly number: number
  readonly name: string
  readonly url: string
  /** Counts processes: what one promised about its plain reads does not bind the next. */
  lives = 0
  isClockWrong = false
  /** Whether its disk has room again, so that a process which ends now for having had none is started again. */
  #hasRoomAgain = false
  /** What its former processes said. */
  #former = ''
  readonly #clusterSize: number
  readonly #options: readonly string[]
  readonly #folder: string
  #child: Child | undefined

  /** @param options more words for its command line. */
  constructor(number: number, clusterSize: number, options: readonly string[]) {
    this.number = number
    this.name = namespaceOf(number)
    this.url = `http://${wireAddress(number)}:2379`
    this.#clusterSize = clusterSize
    this.#options = options
    this.#folder = join(FOLDER, this.name)
    mkdirSync(this.#folder, { recursive: true })
    execFileSync('mount', ['-t', 'tmpfs', '-o', `size=${DISK_MIB}m`, 'tmpfs', this.#folder])
    this.setClock(0)
  }

  get isRunning(): boolean {
    return this.#child !== undefined && this.#child.exit === undefined
  }

  /** Whether its process has ended and had a reason: it was killed, or its disk was full. */
  get hasEndedRightly(): boolean {
    return this.#child?.exit?.signal === 'SIGKILL' || (!this.isRunning && DISK_FULL.test(textOf(this.#child)))
  }

  /** Starts a process on its data. Returns before it serves. */
  start(): void {
    if (this.isRunning) throw new Error(`${this.name} runs already`)
    this.lives++
    this.#hasRoomAgain = false
    const child = new Child('ip', ['netns', 'exec', this.name, NODE, MUSTERD, ...this.#args()], {
      env: this.#clockEnv,
    })
    this.#child = child
    child.exited.then(() => this.#onExit(child)).catch(() => {})
  }

  async kill(): Promise<void> {
    this.#hasRoomAgain = false
    await this.#child?.end()
  }

  freeze(): void {
    this.#child?.kill('SIGSTOP')
  }

  thaw(): void {
    this.#child?.kill('SIGCONT')
  }

  /** Takes all room that is left on its disk. */
  fillDisk(): void {
    this.#hasRoomAgain = false
    try {
      execFileSync('dd', ['if=/dev/zero', `of=${this.#filler}`, 'bs=1M'], { stdio: 'ignore' })
    } catch {
      // dd tells that way that the disk is full.
    }
  }

  /** Gives it room and a processor, and starts it again where it ended. */
  revive(): void {
    rmSync(this.#filler, { force: true })
    this.thaw()
    if (this.isRunning) this.#hasRoomAgain = true
    else this.start()
  }

  /** Sets its wall clock so many seconds before or after the true time. Its processes notice within a second. */
  setClock(offsetSeconds: number): void {
    this.isClockWrong = offsetSeconds !== 0
    // The member may read the file at any moment, and must not find it empty.
    writeFileSync(`${this.#clockFile}.new`, `${offsetSeconds < 0 ? '' : '+'}${offsetSeconds}\n`)
    renameSync(`${this.#clockFile}.new`, this.#clockFile)
  }

  /** What all its processes said. */
  get said(): string {
    return this.#former + (this.isRunning ? textOf(this.#child) : '')
  }

  /** Throws when processes do not follow its clock: without the library the linker only warns. */
  proveClock(): void {
    this.setClock(7200)
    const toldSeconds = Number(execFileSync('date', ['+%s'], { env: { ...process.env, ...this.#clockEnv } }))
    this.setClock(0)
    if (toldSeconds - Date.now() / 1000 < 7000) throw new Error('wall clocks cannot be set: install libfaketime')
  }

  /** Monotonic time stays true, as it does when somebody sets a clock. */
  get #clockEnv(): Readonly<Record<string, string>> {
    return {
      LD_PRELOAD: LIBFAKETIME,
      FAKETIME_TIMESTAMP_FILE: this.#clockFile,
      FAKETIME_CACHE_DURATION: '1',
      FAKETIME_DONT_FAKE_MONOTONIC: '1',
      NO_FAKE_STAT: '1',
    }
  }

  get #clockFile(): string {
    return join(FOLDER, `${this.name}.clock`)
  }

  get #filler(): string {
    return join(this.#folder, 'filler')
  }

  #onExit(child: Child): void {
    this.#former += textOf(child)
    if (this.#hasRoomAgain && this.hasEndedRightly) this.start()
  }

  #args(): readonly string[] {
    const peers = Array.from({ length: this.#clusterSize }, (_, member) => {
      return `${namespaceOf(member)}=http://${peerAddress(member)}:2380`
    })
    const peerUrl = `http://${peerAddress(this.number)}:2380`
    return [
      ...['--name', this.name, '--data-dir', join(this.#folder, 'data')],
      ...['--listen-client-urls', this.url, '--advertise-client-urls', this.url],
      ...['--listen-peer-urls', peerUrl, '--initial-advertise-peer-urls', peerUrl],
      ...['--initial-cluster', peers.join(',')],
      ...this.#options,
    ]
  }
}

function textOf(child: Child | undefined): string {
  return child === undefined ? '' : `${child.stdout}${child.stderr}${JSON.stringify(child.exit ?? 'runs')}\n`
}
