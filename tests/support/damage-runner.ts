/**
 * A child process that runs the corruption cases for a running member (`damage-cases.ts`), which its parent sends one at a time. LevelDB
 * may abort this process.
 */
import { type Case, damageRunning } from './damage-cases.ts'

export type RunnerMessage = { readonly what: string } | { readonly verdict: string } | { readonly failure: string }

const send = (message: RunnerMessage): void => void process.send?.(message)

process.on('message', (one: Case) => {
  damageRunning(one, (what) => send({ what })).then(
    (verdict) => send({ verdict }),
    (error: Error) => send({ failure: error.stack ?? String(error) }),
  )
})
process.on('disconnect', () => process.exit())
