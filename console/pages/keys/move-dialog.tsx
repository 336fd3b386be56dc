/** The dialog that moves a key or directory. */

import { useRef } from 'preact/hooks'
import { VERBATIM } from '../../parts/hooks.ts'
import { hrefOf } from '../../state.ts'
import type { Job } from './job.ts'
import { JobDialog } from './job-dialog.tsx'
import { move } from './move.ts'
import { isBelow, pathOf, segmentsOf, validatePath } from './paths.ts'
import type { KeyDialogProps } from './session.ts'

export function MoveDialog({ session, node, onClose }: KeyDialogProps) {
  const field = useRef<HTMLInputElement>(null)
  const work = async (job: Job) => {
    const to = pathOf(segmentsOf(field.current?.value ?? ''))
    if (isBelow(node.key, to)) throw new Error('A directory cannot be moved into itself. Type another path.')
    const problem = to === node.key ? 'That is the current path. Type another one.' : validatePath(to)
    if (problem !== undefined) throw new Error(problem)
    const report = await move(session.cluster, job, node, to)
    location.hash = hrefOf('keys', segmentsOf(to), session.cluster)
    return report
  }
  const title = node.dir === true ? 'Move this directory' : 'Move this key'
  return (
    <JobDialog title={title} onClose={onClose} work={work} button={{ children: 'Move' }}>
      <label>
        New path
        <input ref={field} defaultValue={node.key} required autofocus {...VERBATIM} />
      </label>
      <p class="quiet">
        The move is one transaction. On etcd, or for a large or busy directory, keys are copied and then deleted.
      </p>
    </JobDialog>
  )
}
