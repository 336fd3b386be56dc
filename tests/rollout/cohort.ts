/** Builds the stored keys of a cohort from a short description, and parses them as an agent does. */
import { cohortKeysOf, parseCohort } from '../../src/rollout/records.ts'
import { settingsOf } from '../../src/rollout/settings.ts'

export const [OLD, NEW, NEWER] = ['old', 'new', 'newer'].map((value) =>
  settingsOf(new Map([['/app', [['/app/key', value]]]])),
)
/** These add another key. */
export const [OLD_AND_MORE, MORE] = [OLD, NEW].map(({ values }) =>
  settingsOf(new Map([['/app', [...values.get('/app'), ['/app/more', '1']]]])),
)
export const ROUND = 5
export const STATE_INDEX = 100
export const FAILURE = { copy: '0', reason: 'it exited' }
export const CONFIRMED = { good: { id: NEW.id, index: 2 } }

const serving = (isServing: boolean) => ({ traffic: { isServing } })
const DOWN = { ...serving(false), unhealthy: 'it exited' }
/** A letter for each participant. It runs the old version unless `runs` differs. */
const REPORTS = {
  O: serving(true),
  N: { ...serving(true), runs: NEW.id },
  /** Drained by an operator. */
  o: serving(false),
  n: { ...serving(false), runs: NEW.id },
  /** Does not know whether it is registered. */
  u: { traffic: { isServing: false, mayBeServing: true } },
  /** Under `muster env`. */
  E: {},
  s: { ...serving(false), isStarting: true, isProtected: true },
  /** Has started with the new version, as a volunteer. */
  v: { ...serving(false), runs: NEW.id, isStarting: true, trying: 0 },
  /** The same, with keys that are newer than the target. */
  m: { ...serving(false), runs: MORE.id, isStarting: true, trying: 0 },
  /** Restarted a moment ago, without a check. */
  p: { ...serving(true), isProtected: true },
  t: { ...serving(false), trying: ROUND },
  /** Killed, so it does not answer a roll call. */
  k: { ...serving(true), heard: -1 },
  /** Killed ten seconds ago: with the old version, with the new one, or while starting. */
  K: { ...serving(true), ttl: 5 },
  D: { ...serving(true), runs: NEW.id, ttl: 5 },
  S: { ...serving(false), isStarting: true, ttl: 5 },
  /** An agent of 1.3.0. */
  V: { ...serving(true), heard: undefined },
  x: DOWN,
  /** Has crashed, and left a last report. */
  C: { ...DOWN, ttl: 1 },
  /** Unhealthy with the new version. */
  X: { ...DOWN, runs: NEW.id },
  /** Serves, but its files cannot be rendered. */
  b: { ...serving(true), problem: 'check_cmd failed' },
  /** Has chosen no version yet. */
  i: { runs: undefined },
  /** Has refused the target in this round, or in an earlier one. */
  r: { ...serving(true), refused: { round: ROUND, version: NEW.id, reason: 'it exited' } },
  R: { ...serving(true), refused: { round: 1, version: NEW.id, reason: 'it exited' } },
  a: { ...DOWN, abstains: NEW.id },
  /** Has just failed, with the old or the new version. */
  f: { ...DOWN, fails: 'old', isProtected: true },
  F: { ...serving(false), runs: NEW.id, fails: 'new', trying: ROUND },
}

export function cohortOf(letters: string, { state = {}, slots = {}, size = 0, minHealthy = 0.5, name = '1' } = {}) {
  const directory = `/_rollouts/web/${name}`
  const keys = cohortKeysOf(directory)
  const versions = { good: { id: OLD.id, index: 1 }, target: { id: NEW.id, index: 2 } }
  const stored = { paths: ['/app'], live: [], round: ROUND, ...versions, ...state }
  const reports = [...letters].map((letter, at) => {
    const { traffic, ...rest } = REPORTS[letter]
    const report = { name: `${at}`, runs: OLD.id, heard: stored.rollCall ?? 0, ...rest }
    return [keys.report(`${at}`), { ...report, traffic: traffic && { ...traffic, minHealthy, restarts: true } }]
  })
  const turns = Object.entries(slots).map(([id, slot]) => [keys.slot(id), { name: id, round: ROUND, ...slot }])
  const files = [[keys.state, stored], [keys.size, size], ...reports, ...turns].map(([path, record]) => ({
    path,
    value: JSON.stringify(record),
    modifiedIndex: STATE_INDEX,
    ttl: record.ttl,
  }))
  return {
    ...parseCohort(directory, files),
    versions: new Map([OLD, NEW, NEWER, OLD_AND_MORE].map((one) => [one.id, one])),
  }
}

/** The state after a transaction. */
export function stateAfter({ changes }) {
  const written = changes.filter(({ key }) => key.endsWith('/1/state')).map(({ key, value }) => ({ path: key, value }))
  return parseCohort('/_rollouts/web/1', written).state
}
