/** `muster revert PATH --to INDEX`: the confirmation and the output. `src/client/keys/revert-to.ts` plans and writes the transaction. */
import type { ClusterClient } from '../../../src/client/cluster-client.ts'
import { commitRevertTo, planRevertTo, type RevertScope } from '../../../src/client/keys/revert-to.ts'
import { printable } from '../../../src/platform/printable.ts'
import { EXIT, printNotice } from '../cli/exit.ts'
import { previewRevert, type RevertFlags } from './revert-preview.ts'
import { RolloutWait } from './rollout-wait.ts'
import { isInteractive, printLines } from './shared.ts'

export async function revertTo(client: ClusterClient, scope: RevertScope, flags: RevertFlags): Promise<number> {
  const what = printable(`${scope.paths.join(' ')} after index ${scope.after}`)
  const plan = await planRevertTo(client, scope, printNotice)
  const exitStatus =
    plan.changes.length === 0
      ? undefined
      : await previewRevert(plan.changes, flags, flags.yes !== true && isInteractive())
  if (exitStatus !== undefined) return exitStatus
  const result = await commitRevertTo(client, plan, flags.note ?? `revert to ${scope.after}`, printNotice)
  const rolloutWait = new RolloutWait(client, flags)
  if (result === undefined) {
    printLines([`Nothing to take back in ${what}.`])
    return flags.dryRun === true ? EXIT.done : rolloutWait.waitWithoutWrite(scope.paths)
  }
  printLines([`Took back the changes of ${what}. To have them again: muster revert ${result.index}`])
  return rolloutWait.waitAfterRevert(result)
}
