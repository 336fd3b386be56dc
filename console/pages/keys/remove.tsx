/**
 * The delete dialogs. A key is deleted only if its value has not changed since it was shown. A directory is deleted only after the user has typed
 * its name.
 */

import { useSignal } from '@preact/signals'
import { parentOf } from '../../../src/document/node.ts'
import { describeError } from '../../api/messages.ts'
import { boundTo, useAbortable, VERBATIM } from '../../parts/hooks.ts'
import { Masked } from '../../parts/masked.tsx'
import { Notice } from '../../parts/notice.tsx'
import { hrefOf } from '../../state.ts'
import type { Job } from './job.ts'
import { JobDialog } from './job-dialog.tsx'
import { baseNameOf, segmentsOf } from './paths.ts'
import { removeDirectory } from './remove-directory.ts'
import type { KeyDialogProps, KeysSession } from './session.ts'
import { deleteShown } from './single-changes.ts'
import { describeCounts, readSubtree, type SubtreeListing } from './subtree.ts'

const DELETE_BUTTON = { class: 'danger', children: 'Delete' }
/** How much of a changed value the dialog shows. */
const EXCERPT_CHARS = 1000

export function RemoveDialog(props: KeyDialogProps) {
  return props.node.dir === true ? <RemoveDirectory {...props} /> : <RemoveKey {...props} />
}

function RemoveKey({ session, node, onClose }: KeyDialogProps) {
  /** The version of the key that was last shown to the user. */
  const shown = useSignal(node)
  const work = async (): Promise<undefined> => {
    const kept = await deleteShown(session.cluster, shown.value)
    if (kept === undefined) return goToParent(session, node.key)
    if (kept.dir === true) throw new Error('Nothing was deleted: somebody has replaced this key with a directory.')
    shown.value = kept
    throw new Error('Nothing was deleted: somebody changed this key first. Look at its new value, then decide again.')
  }
  return (
    <JobDialog title="Delete this key?" onClose={onClose} work={work} button={DELETE_BUTTON}>
      <code class="path">{node.key}</code>
      {shown.value !== node && (
        <Masked path={node.key} values={[shown.value.value]}>
          <pre class="difference">{shown.value.value?.slice(0, EXCERPT_CHARS)}</pre>
        </Masked>
      )}
    </JobDialog>
  )
}

function RemoveDirectory({ session, node, onClose }: KeyDialogProps) {
  const subtree = useSignal<SubtreeListing | undefined>(undefined)
  const errorMessage = useSignal('')
  const typedName = useSignal('')
  const show = (listing: SubtreeListing): void => {
    subtree.value = listing
  }
  useAbortable((signal) => {
    readSubtree(session.cluster, node.key, signal).then(show, (error: unknown) => {
      if (!signal.aborted) errorMessage.value = describeError(error)
    })
  }, [])
  const name = baseNameOf(node.key)
  // An input field cannot contain line breaks, but a name can.
  const isConfirmed = typedName.value === name.replace(/[\r\n]/g, '')
  const shown = subtree.value
  const work = async (job: Job) =>
    shown && ((await removeDirectory(session.cluster, job, shown, show)) ?? goToParent(session, node.key))
  const button = { ...DELETE_BUTTON, disabled: !isConfirmed || shown === undefined }
  return (
    <JobDialog title="Delete this directory?" onClose={onClose} work={work} button={button}>
      <code class="path">{node.key}</code>
      <p>
        {shown === undefined ? 'Counting its keys…' : `${describeCounts(shown.nodes)} will be deleted.`}
        {shown?.includesHiddenKeys === false && ' Hidden keys that cannot be listed for you are kept.'}
      </p>
      <label>
        To confirm, type its name:
        <code class="path">{name}</code>
        <input autofocus {...VERBATIM} {...boundTo(typedName)} />
      </label>
      {errorMessage.value !== '' && <Notice kind="bad">{errorMessage.value}</Notice>}
    </JobDialog>
  )
}

function goToParent({ cluster }: KeysSession, path: string): undefined {
  location.hash = hrefOf('keys', segmentsOf(parentOf(path)), cluster)
}
