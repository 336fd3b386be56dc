/** Runs the plans of `muster init` on real files in this process, without asking any member. */
import { applyActions } from '../../src/init/apply.ts'
import { issue } from '../../src/init/certificate-authority.ts'
import { changeFile, DISK, drawFreshValues, PARSERS } from '../../src/init/machine.ts'
import { planInit } from '../../src/init/plan/plan.ts'

export async function initOffline(directory, mode) {
  const cluster = { members: undefined, whyNoMembers: 'none is asked', answers: [] }
  const plan = planInit({
    request: { directory, mode },
    files: DISK,
    cluster,
    fresh: await drawFreshValues(),
    parsers: PARSERS,
  })
  await applyActions(plan.actions, { issue, changeFile, changeMembers: () => Promise.reject(new Error('no cluster')) })
}
