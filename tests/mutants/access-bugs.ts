/** Bugs that let a revoked login keep its access through a member that lags behind. */
import type { Bug } from './bug.ts'

const FENCE = 'src/store/commands/fence.ts'
const PERMIT = 'src/http/access/permit.ts'

export const ACCESS_BUGS: readonly Bug[] = [
  {
    name: 'a write is applied although its login was revoked',
    file: FENCE,
    find: 'if (authIndex >= auth.index) return true',
    put: 'if (authIndex >= 0) return true',
    risks: 'data',
    regression: { seed: 11, kind: 'revoking' },
  },
  {
    name: 'a quorum read is not authorized again after it has waited',
    file: PERMIT,
    find: '(refusal === undefined ? this.revalidate(done) : done(refusal))',
    put: 'done(refusal)',
    risks: 'data',
    regression: { seed: 12, kind: 'revoking' },
  },
  {
    name: 'a member that is behind the level of fences writes without one',
    file: FENCE,
    find: 'if (fence === undefined) return false',
    put: 'if (fence === undefined) return true',
    risks: 'data',
    regression: { seed: 3, kind: 'revoking' },
  },
]
