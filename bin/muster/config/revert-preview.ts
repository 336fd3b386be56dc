/** What both forms of `muster revert` share: their flags, and showing the plan. Shape keys, which store a document's types, are not counted. */
import type { KeyDifference } from '../../../src/agents/apply/plan.ts'
import type { PlannedChange } from '../../../src/client/keys/changes.ts'
import { isShapeKey } from '../../../src/document/shape.ts'
import { EXIT } from '../cli/exit.ts'
import { differenceLines } from './difference-text.ts'
import type { RolloutWaitFlags } from './rollout-wait.ts'
import { confirm, pluralize, printLines } from './shared.ts'

export interface RevertFlags extends RolloutWaitFlags {
  readonly to?: number
  readonly except?: readonly string[]
  readonly dryRun?: boolean
  readonly yes?: boolean
  readonly note?: string
}

/** Prints the planned changes. @returns the exit status if nothing is to be written. */
export async function previewRevert(
  changes: readonly PlannedChange[],
  flags: RevertFlags,
  shouldConfirm: boolean,
): Promise<number | undefined> {
  const differences = changes.map(({ action, key, value, prevValue }): KeyDifference => {
    const kind = action === 'delete' ? 'removed' : prevValue === undefined ? 'added' : 'changed'
    return { key, kind, before: prevValue, after: value }
  })
  printLines(differenceLines(differences, flags.values))
  const summary = pluralize(differences.filter(({ key }) => !isShapeKey(key)).length || 1, 'change')
  if (flags.dryRun === true) {
    printLines([`Would make ${summary}.`])
    return EXIT.done
  }
  return shouldConfirm && !(await confirm(`Make ${summary}?`)) ? EXIT.failed : undefined
}
