/** `muster rollout`: which copy runs which version, and another attempt at one that has stopped. */
import type { Command } from 'commander'
import { readLanes } from '../../../src/agents/rollout/settings.ts'
import type { Keys } from '../../../src/client/keys.ts'
import { printable } from '../../../src/platform/printable.ts'
import { begin, failureIn } from '../../../src/rollout/decide.ts'
import { ROLLOUTS, type Version } from '../../../src/rollout/records.ts'
import { progressText, type RolloutStatus, shortId, statusesOf } from '../../../src/rollout/status.ts'
import { EXIT, say } from '../cli/exit.ts'
import { columns } from '../services/instance-text.ts'
import { groupName } from './group-name.ts'
import { print, ROLLOUT_FAILED, timeText, withClient } from './run.ts'

const HELP = `
Copies of muster render and muster env that run with the same --group take a change in turns.

Examples:
  muster rollout status
  muster rollout retry web`

const STATUS_HELP = `
Exit status: 0 no rollout has stopped; 1 failed, or GROUP has no copy; 2 usage error; 5 a rollout has stopped.

Examples:
  muster rollout status
  muster rollout status web --json`

const RETRY_HELP = `
Use it when the failure was not the change's fault. A new change or a revert starts anew by itself.

Examples:
  muster rollout retry web`

/** Adds the command. */
export function addRollout(program: Command): void {
  const rollout = program
    .command('rollout')
    .description('show which copy runs which configuration')
    .addHelpText('after', HELP)
  const status = rollout
    .command('status')
    .description('show the version of each copy, or why it refused one')
    .argument('[GROUP]', 'only this group', groupName)
    .option('--json', 'print one line of JSON for each group')
    .addHelpText('after', STATUS_HELP)
    .action((group: string | undefined, { json }: { json?: boolean }) =>
      withClient(status, (client) => show(client, group, json === true)),
    )
  const retry = rollout
    .command('retry')
    .description('try the change of a stopped rollout again')
    .argument('<GROUP>', 'the group', groupName)
    .addHelpText('after', RETRY_HELP)
    .action((group: string) => withClient(retry, (client) => tryAgain(client, group)))
}

async function show(client: Keys, group: string | undefined, isJson: boolean): Promise<number> {
  const statuses = statusesOf(await readLanes(client, group === undefined ? ROLLOUTS : `${ROLLOUTS}/${group}`))
  if (statuses.length === 0) {
    say(`no copy of muster render or muster env runs with --group${group === undefined ? '' : ` ${group}`}`)
    return group === undefined ? EXIT.done : EXIT.failed
  }
  print(isJson ? statuses.map((status) => JSON.stringify(status)) : [statuses.map(textOf).join('\n\n')])
  return statuses.some(({ phase }) => phase === 'stopped') ? ROLLOUT_FAILED : EXIT.done
}

function textOf(status: RolloutStatus): string {
  const { group, paths, phase, target, good, failure, copies } = status
  const head = [
    `${group} (${paths.join(' ')}): ${phase}, ${progressText(status)}`,
    `  newest     ${versionText(target)}`,
    ...(good.id === target.id ? [] : [`  last good  ${versionText(good)}`]),
    ...(failure === undefined ? [] : [`  failed at  ${failure.copy}: ${failure.reason}`]),
  ]
  const rows = copies.map(({ name, version = '-', state, reason }) => [
    name,
    shortId(version),
    reason === undefined ? state : `${state}: ${reason}`,
  ])
  const table = columns([['COPY', 'VERSION', 'STATE'], ...rows.map((row) => row.map((cell) => printable(cell)))])
  return [...head.map((line) => printable(line)), '', table.trimEnd()].join('\n')
}

function versionText({ id, change }: Version): string {
  const { index, time, author, note } = change ?? {}
  return [shortId(id), index && `index ${index}`, time && timeText(time), author, note && `"${note}"`]
    .filter(Boolean)
    .join('  ')
}

async function tryAgain(client: Keys, group: string): Promise<number> {
  let count = 0
  for (const lane of await readLanes(client, `${ROLLOUTS}/${group}`)) {
    if (lane.state === undefined || failureIn(lane) === undefined) continue
    await client.txn(begin(lane, { ...lane.state, failure: undefined }))
    print([`${group} tries version ${shortId(lane.state.target.id)} again.`])
    count += 1
  }
  if (count === 0) say(`no rollout of ${group} has stopped`)
  return count === 0 ? EXIT.failed : EXIT.done
}
