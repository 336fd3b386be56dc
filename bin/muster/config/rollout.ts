/**
 * `muster rollout`: shows which participant runs which version, and lets the operator retry or force a stopped rollout.
 *
 * A participant ("copy" in the output) is one running instance of a program. A cohort is the participants of a group that follow the same
 * paths. One of them, the coordinator, assigns the slots in which they update. A round is one attempt to roll out a version to a cohort.
 */
import type { Command } from 'commander'
import { checkFreshness } from '../../../src/agents/rollout/freshness.ts'
import { readCohorts } from '../../../src/agents/rollout/version-reader.ts'
import { keysText, readSinceGood, rolloutsOf, type SinceGood } from '../../../src/attention/since-good.ts'
import type { ClusterClient } from '../../../src/client/cluster-client.ts'
import { TxnError } from '../../../src/client/keys/changes.ts'
import type { Keys } from '../../../src/client/keys/keys.ts'
import { pause } from '../../../src/platform/backoff.ts'
import { printable } from '../../../src/platform/printable.ts'
import { commandLine } from '../../../src/platform/shell-words.ts'
import { failureIn } from '../../../src/rollout/failure.ts'
import { type ChangeInfo, type Cohort, phaseOf, type RolloutState, type Version } from '../../../src/rollout/records.ts'
import { conditionOf, progressText, type RolloutStatus, shortId, statusOf } from '../../../src/rollout/status.ts'
import { beginRound, combineTxns, type RolloutTxn, retryRound } from '../../../src/rollout/writes.ts'
import { EXIT, printNotice } from '../cli/exit.ts'
import { formatTable } from '../cli/output.ts'
import { parseGroupName, WHAT_IS_A_COPY } from './group-name.ts'
import { EXIT_ROLLOUT_FAILED, formatTime, pluralize, printLines, withClient } from './shared.ts'

/**
 * The coordinator needs time to notice a change, and its writes may conflict with ours. Every `restartEvery` attempts, `accept` restarts
 * the current round.
 */
const RETRY_LIMITS = { max: 40, restartEvery: 6, pauseMs: 500 } as const

const HELP = `
A copy is one running muster run, or a muster render or muster env with --group. The copies of a group get a change
gradually: first one, the canary, and then the others.

Examples:
  muster rollout status
  muster rollout retry web`

const STATUS_HELP = `
A stopped rollout lists all changes since the last good version, and the command that takes them back.

Exit status: 0 no rollout has stopped; 1 failed, or GROUP has no copy; 2 usage error; 5 a rollout has stopped.

Examples:
  muster rollout status
  muster rollout status web --json`

const RETRY_HELP = `
Use it when the failure was not the change's fault. After a fix or a revert, a new rollout starts by itself.

Examples:
  muster rollout retry web`

const ACCEPT_HELP = `
For emergencies. The newest version becomes the last good one. Copies take it in batches of --share, whatever their health and
--min-healthy say, and do not roll back.

Examples:
  muster rollout accept web`

export function addRollout(program: Command): void {
  const rollout = program
    .command('rollout')
    .description('inspect or resume the rollout of a configuration change')
    .addHelpText('after', HELP)
  const status = rollout
    .command('status')
    .description('show the version of each copy, or why it refused one')
    .argument('[GROUP]', 'only this group', parseGroupName)
    .option('--json', 'print one line of JSON for each group')
    .addHelpText('after', STATUS_HELP)
    .action((group: string | undefined, { json }: { json?: boolean }) =>
      withClient(status, (client) => showStatus(client, group, json === true)),
    )
  const retry = rollout
    .command('retry')
    .description('try the change of a stopped rollout again')
    .argument('<GROUP>', 'the group', parseGroupName)
    .addHelpText('after', RETRY_HELP)
    .action((group: string) => withClient(retry, (client) => retryRollout(client, group)))
  const accept = rollout
    .command('accept')
    .description('force the newest version on all copies, without a canary')
    .argument('<GROUP>', 'the group', parseGroupName)
    .addHelpText('after', ACCEPT_HELP)
    .action((group: string) => withClient(accept, (client) => acceptNewest(client, group)))
}

async function showStatus(client: ClusterClient, group: string | undefined, isJson: boolean): Promise<number> {
  const cohorts = await readCohorts(client, group)
  const checked = await checkFreshness(
    client,
    cohorts.filter(({ reports }) => reports.size > 0),
  )
  const byDirectory = new Map(checked.map((cohort) => [cohort.directory, cohort]))
  const rollouts = rolloutsOf(cohorts.map((cohort) => byDirectory.get(cohort.directory) ?? cohort))
  const sinceGood = await readSinceGood(client, rollouts)
  const statuses = rollouts.map((rollout) => ({ ...rollout.status, sinceGood: sinceGood.get(rollout) }))
  if (statuses.length === 0) {
    printNotice(`no copy of ${group === undefined ? 'any group' : `the group ${group}`} is running: ${WHAT_IS_A_COPY}`)
    return group === undefined ? EXIT.done : EXIT.failed
  }
  printLines(isJson ? statuses.map((status) => JSON.stringify(status)) : [statuses.map(formatStatus).join('\n\n')])
  return statuses.some(({ phase }) => phase === 'stopped') ? EXIT_ROLLOUT_FAILED : EXIT.done
}

function formatStatus(status: RolloutStatus & { readonly sinceGood: SinceGood | undefined }): string {
  const { group, paths, target, good, failure, copies, sinceGood } = status
  const heading = [
    `${group} (${paths.join(' ')}): ${conditionOf(status)}, ${progressText(status)}`,
    // The newest change need not be the one that has stopped the rollout, so its author is listed with the others.
    `  newest     ${sinceGood === undefined ? versionText(target) : shortId(target.id)}`,
    ...(good.id === target.id ? [] : [`  last good  ${versionText(good)}`]),
    ...(failure === undefined ? [] : [`  failed at  ${failure.copy}: ${failure.reason}`]),
    ...(sinceGood === undefined ? [] : sinceGoodLines(sinceGood)),
  ]
  const rows = copies.map(({ name, version = '-', state, reason }) => [
    name,
    shortId(version),
    reason === undefined ? state : `${state}: ${reason}`,
  ])
  const table = formatTable([['COPY', 'VERSION', 'STATE'], ...rows.map((row) => row.map((cell) => printable(cell)))])
  return [...heading.map((line) => printable(line)), '', table.trimEnd()].join('\n')
}

function sinceGoodLines({ changes, omitted, notice, revert }: SinceGood): readonly string[] {
  return [
    '',
    'Changes since the last good version:',
    ...changes.map((change) => `  ${[...changeFields(change), keysText(change)].join('  ')}`),
    ...(omitted === 0 ? [] : [`  and ${pluralize(omitted, 'older change')}; see muster history`]),
    ...(notice === undefined ? [] : [`  (${notice})`]),
    ...(revert === undefined ? [] : [`To take them all back: ${commandLine(revert)}`]),
  ]
}

function versionText({ id, change }: Version): string {
  return [shortId(id), ...(change ? changeFields(change) : [])].join('  ')
}

function changeFields({ index, time, author, note }: ChangeInfo): readonly unknown[] {
  return [index && `index ${index}`, time && formatTime(time), author, note && `"${note}"`].filter(Boolean)
}

async function retryRollout(client: Keys, group: string): Promise<number> {
  const states = await commitDecisions(
    client,
    async () => (await readCohorts(client, group)).filter(failureIn),
    retryRound,
  )
  printLines(states.map(({ target }) => `${group} tries version ${shortId(target.id)} again.`))
  if (states.length === 0) printNotice(`no rollout of ${group} has stopped`)
  return states.length === 0 ? EXIT.failed : EXIT.done
}

async function acceptNewest(client: ClusterClient, group: string): Promise<number> {
  const states = await commitDecisions(
    client,
    () => findAcceptableCohorts(client, group),
    (cohort, state) => beginRound(cohort, { ...state, good: state.target }, { phase: 'accepted' }),
  )
  printLines(states.map(({ target }) => `${group} takes version ${shortId(target.id)} without a trial.`))
  if (states.length === 0) printNotice(`no version waits for a copy of ${group}; see muster rollout status`)
  return states.length === 0 ? EXIT.failed : EXIT.done
}

/**
 * Waits until each cohort's target version reflects the current keys. Until it does, the cohort's `seenIndex` is negative. An outdated
 * target may be the very change that the operator has just corrected.
 */
async function findAcceptableCohorts(client: ClusterClient, group: string): Promise<readonly Cohort[]> {
  for (let attempt = 1; attempt <= RETRY_LIMITS.max; attempt += 1) {
    const cohorts = await checkFreshness(client, await readCohorts(client, group))
    if (cohorts.every(({ seenIndex, reports }) => seenIndex >= 0 || reports.size === 0))
      return cohorts.filter((cohort) => cohort.seenIndex >= 0 && statusOf(cohort)?.phase !== 'done')
    // A round in progress may delay the rollout of the newest keys. A round that has just been restarted does not, so restart it.
    const updatingCohortDirs = cohorts
      .filter((cohort) => cohort.seenIndex < 0 && cohort.slots.size > 0)
      .map(({ directory }) => directory)
    const read = async () =>
      (await readCohorts(client, group)).filter(
        (cohort) => updatingCohortDirs.includes(cohort.directory) && failureIn(cohort) === undefined,
      )
    if (attempt % RETRY_LIMITS.restartEvery === 0)
      await commitDecisions(client, read, (cohort, state) => beginRound(cohort, state, phaseOf(state, state)))
    await pause(RETRY_LIMITS.pauseMs)
  }
  throw new Error(
    `the rollout of the newest keys has not begun in ${group}, so nothing was accepted; see muster rollout status`,
  )
}

/**
 * Updates all cohorts in one transaction. Otherwise a cohort that is still stopped would stop the others again. @returns their previous
 * states.
 */
async function commitDecisions(
  client: Keys,
  read: () => Promise<readonly Cohort[]>,
  decisionOf: (cohort: Cohort, state: RolloutState) => RolloutTxn,
): Promise<readonly RolloutState[]> {
  for (let attempt = 1; ; attempt += 1) {
    const found = (await read()).flatMap((cohort) =>
      cohort.state === undefined ? [] : { cohort, state: cohort.state },
    )
    try {
      if (found.length > 0) await client.txn(combineTxns(found.map(({ cohort, state }) => decisionOf(cohort, state))))
      return found.map(({ state }) => state)
    } catch (error) {
      if (!(error instanceof TxnError) || attempt === RETRY_LIMITS.max) throw error
    }
  }
}
