/** Runs the code of `muster revert PATH --to INDEX` over the console's requests, to take a stopped rollout back. */

import { TIMEOUT_MS } from '../../../src/attention/api-reader.ts'
import { ApiError } from '../../../src/client/errors.ts'
import { type Committed, type Txn, TxnError } from '../../../src/client/keys/changes.ts'
import { commitRevertTo, planRevertTo, type RevertScope } from '../../../src/client/keys/revert-to.ts'
import { type ClusterTarget, fetchApi, fetchJson, HttpApiError, positionOf, readerOf } from '../../api/http.ts'
import { type KeyEvent, keyPath } from '../../api/keys.ts'
import { codeOf, V2ErrorCode } from '../../api/messages.ts'
import type { RevertPlan } from '../keys/revert-dialog.tsx'

/** The codes of a condition that has failed: the key has another index, is gone, or exists. */
const CONFLICT_CODES: readonly number[] = [V2ErrorCode.compareFailed, V2ErrorCode.notFound, V2ErrorCode.exists]

/** Never prompts a guest to log in, because cards call it by themselves. @param onDone Gets the report of a commit. */
export async function planTakeBack(
  cluster: ClusterTarget,
  scope: RevertScope,
  onDone: (report: string) => void,
): Promise<RevertPlan> {
  // A plan takes several searches of the history.
  const signal = AbortSignal.timeout(6 * TIMEOUT_MS)
  const { history, peek } = readerOf(cluster, signal)
  const client = {
    history,
    peek,
    get: (path: string) => list(cluster, path, signal),
    txn: (txn: Txn) => write(cluster, txn),
  }
  const warnings: string[] = []
  const plan = await planRevertTo(client, scope, (warning) => warnings.push(warning))
  const commit = async (): Promise<void> => {
    let remark = ''
    const result = await commitRevertTo(client, plan, `revert to ${scope.after}`, (warning) => {
      remark = `Note that ${warning}. `
    })
    const what = `the changes of ${scope.paths.join(' ')} after index ${scope.after}`
    onDone(
      result
        ? `Took back ${what}. ${remark}To have them again: muster revert ${result.index}`
        : 'There was nothing to take back.',
    )
  }
  return { changes: plan.changes, warnings, commit }
}

async function list(cluster: ClusterTarget, path: string, signal: AbortSignal) {
  const target = keyPath(path, { recursive: 'true', quorum: 'true' })
  try {
    const response = await fetchApi(cluster, target, { signal, isOptional: true })
    return { node: (await response.json<KeyEvent>()).node, index: positionOf(response).index }
  } catch (error) {
    const isMissing = codeOf(error) === V2ErrorCode.notFound || codeOf(error) === V2ErrorCode.notADirectory
    throw isMissing && error instanceof HttpApiError ? asClientError(error) : error
  }
}

async function write(cluster: ClusterTarget, txn: Txn): Promise<Committed> {
  try {
    return await fetchJson(cluster, 'muster/v1/txn', { method: 'POST', json: txn })
  } catch (error) {
    if (!(error instanceof HttpApiError)) throw error
    if (CONFLICT_CODES.includes(error.code))
      throw new HttpApiError(412, '', V2ErrorCode.compareFailed, 'a key has changed meanwhile. Check the list again')
    if (error.code !== V2ErrorCode.notEmpty) throw error
    const position = txn.changes.findIndex(({ key }) => key === error.causeText)
    throw position < 0 ? error : new TxnError(asClientError(error), 'change', position)
  }
}

function asClientError({ status, code, message, causeText, index }: HttpApiError): ApiError {
  return new ApiError(status, code, message, causeText, index)
}
