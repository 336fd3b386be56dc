/**
 * The checks at the end of a round and of a run, which compare the guarantees given to clients with the actual state.
 *
 * Makes the final reads, and compares the events of the watchers with everything that any client observed.
 */
import { eventually } from '../support/eventually.ts'
import { ask } from './ask.ts'
import type { HoppingWatcher } from './hopping-watcher.ts'
import type { Ledger } from './ledger.ts'
import type { Workload } from './workload.ts'

/** All members are well by now. A busy machine may still make them slow. */
const ANSWER_MS_MAX = 120_000
const WATCH_MS_MAX = 120_000

/** Reads every key at every member, and looks for an order that explains all of it since the first write. */
export async function judgeKeys(load: Workload, urls: readonly string[], ledger: Ledger): Promise<void> {
  for (const [key, history] of load.histories) {
    for (const url of urls) {
      await eventually(`an answer of ${url}`, () => load.carryOut({ is: 'read' }, key, url), ANSWER_MS_MAX)
    }
    const verdict = history.check()
    if (verdict.is === 'undecided') ledger.problem(`the history of ${key} has too many possibilities to decide`)
    if (verdict.is !== 'wrong') continue
    const states = verdict.states.join(' or ')
    ledger.problem(`${key}: no order explains "${verdict.at.text}" after ${states}:\n${history.around(verdict.at)}`)
  }
}

/** Waits until the watchers have seen a last write; then each has to have seen every change that anybody saw, once and in order. */
export async function judgeWatchers(
  watchers: readonly HoppingWatcher[],
  directory: string,
  urls: readonly string[],
  ledger: Ledger,
): Promise<void> {
  const endIndex = await eventually('a last write', () => writeEnd(`${directory}/end`, urls, ledger), ANSWER_MS_MAX)
  await eventually(
    `watchers to see index ${endIndex}`,
    () => watchers.every(({ seenIndex }) => seenIndex >= endIndex),
    WATCH_MS_MAX,
  )
  await Promise.all(watchers.map((watcher) => watcher.stop()))
  for (const { events } of watchers) {
    for (const { key, value, index } of events) ledger.saw('a watcher', key, value ?? null, index)
  }
  const changes = ledger.changesIn(directory, endIndex)
  for (const { events, problems } of watchers) {
    for (const problem of problems) ledger.problem(`a watcher of ${directory}: ${problem}`)
    const seen = events.filter(({ index }) => index <= endIndex).map(({ index }) => index)
    const at = changes.findIndex((index, place) => seen[place] !== index)
    if (at >= 0) ledger.problem(`a watcher of ${directory} saw ${seen[at]} where the change at ${changes[at]} was due`)
    else if (seen.length > changes.length) ledger.problem(`a watcher of ${directory} saw ${seen.slice(changes.length)}`)
  }
}

/** The index of the write; undefined when nobody answered. */
async function writeEnd(key: string, urls: readonly string[], ledger: Ledger): Promise<number | undefined> {
  for (const url of urls) {
    const value = `end ${performance.now()}`
    ledger.writing(key, value)
    const { fate } = await ask('PUT', url, key, {}, { value })
    if (fate.is === 'answered') return fate.body.node?.modifiedIndex
  }
  return
}
