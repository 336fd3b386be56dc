/**
 * Dialogs that remove a member and transfer leadership. Each shows the effect on the quorum, waits for confirmation, and then shows the
 * progress. The members decide whether a change is allowed.
 *
 * In the API's response, `answers` is `now` for a reachable member and `silent` for an unreachable one, and `asked` is the id of the member
 * that handled the request.
 */

import { type Signal, useSignal } from '@preact/signals'
import type { ComponentChildren } from 'preact'
import { isRejectedChange } from '../../../src/api.ts'
import { initRemoveCommand } from '../../../src/client/cluster/new-member.ts'
import { memberNameOf, quorumOf } from '../../../src/client/cluster/quorum.ts'
import { type ClusterMember, type ClusterOverview, removeMember, transferLeadership } from '../../api/cluster.ts'
import { HttpApiError } from '../../api/http.ts'
import { describeWriteFailure } from '../../api/messages.ts'
import { formatList } from '../../format.ts'
import { CommandBox } from '../../parts/command.tsx'
import { Dialog } from '../../parts/dialog.tsx'
import { Notice } from '../../parts/notice.tsx'
import { OtherConsoles } from '../../parts/stale.tsx'
import { cluster } from '../../state.ts'

export interface MembershipDialogProps<Member = ClusterMember> {
  readonly report: ClusterOverview
  readonly member: Member
  readonly onClose: () => void
}

/** The state of a dialog: waiting for confirmation, in progress, done, or failed with a message. */
export type DialogStep = 'confirming' | 'pending' | 'done' | { readonly errorMessage: string }

export async function runChange(step: Signal<DialogStep>, change: () => Promise<void>): Promise<void> {
  step.value = 'pending'
  try {
    await change()
    step.value = 'done'
  } catch (error) {
    step.value = { errorMessage: describeFailure(error) }
  }
}

function describeFailure(error: unknown): string {
  if (!(error instanceof HttpApiError)) return describeWriteFailure(error)
  if (error.status === 401) return 'Only root may change the members. Log in as root. Nothing was changed.'
  // These errors have status 500, as in etcd, but occur before anything is proposed.
  return isRejectedChange(error.condition) ? `${error.message}. Nothing was changed.` : describeWriteFailure(error)
}

export function TransferLeadershipDialog({ report, member, onClose }: MembershipDialogProps) {
  const step = useSignal<DialogStep>('confirming')
  const leader = report.members.find(({ id }) => id === report.leader)
  const { needed, voters } = quorumOf(report.members)
  return (
    <ConfirmDialog
      title={`Hand over leadership from ${memberNameOf(member)}?`}
      step={step}
      confirmLabel="Hand over"
      onConfirm={() => void runChange(step, async () => void (await transferLeadership(cluster.value, member.id)))}
      onClose={onClose}
      pendingText="Another member is taking over…"
      doneText={
        leader === undefined || leader.id === member.id
          ? 'Leadership was handed over.'
          : `${memberNameOf(leader)} is now the leader.`
      }
    >
      <p>
        The most up-to-date follower takes over. Writes pause briefly, and nothing is lost. The quorum stays at {needed}{' '}
        of {voters} voting members.
      </p>
    </ConfirmDialog>
  )
}

export function RemoveMemberDialog({ report, member, onClose }: MembershipDialogProps) {
  const step = useSignal<DialogStep>('confirming')
  const name = memberNameOf(member)
  const others = report.members.filter(({ id }) => id !== member.id)
  const { voters, reachable, needed, missing } = quorumOf(others)
  const spare = reachable - needed
  const servesPage = member.id === report.asked && cluster.value.name === ''
  // The member may also be removed by `muster init`, or from another tab.
  if (others.length === report.members.length) step.value = 'done'
  const remove = (): void => void runChange(step, () => removeMember(cluster.value, member.id))
  return (
    <ConfirmDialog
      title={`Remove ${name} from the cluster?`}
      step={step}
      confirmLabel="Remove"
      isDangerous
      onConfirm={spare < 0 || report.isFromInit ? undefined : remove}
      onClose={onClose}
      pendingText={`${name} is being removed…`}
      doneText={
        <>
          {name} was removed. {servesPage && <OtherConsoles />}
        </>
      }
    >
      <p>
        {voters === 1 ? 'One member is' : `${voters} members are`} left to vote, and {needed} will be needed to write.{' '}
        {spare > 0 && `The cluster can then lose ${spare} more.`}
        {spare === 0 && 'If another one is lost then, writes stop.'}
      </p>
      {spare < 0 ? (
        <Notice kind="bad">
          Writes would stop at once.{' '}
          {voters === 0 ? 'First wait until another member votes.' : `First start or remove ${formatList(missing)}.`}
        </Notice>
      ) : (
        <p>
          It shuts down, and cannot rejoin with its old data.{' '}
          {member.id === report.leader && 'It hands over leadership first. '}
          {servesPage && 'It serves this page, so open the console of another member afterwards. '}
          {report.isFromInit === undefined && 'If this cluster is from muster init, use muster init --remove instead.'}
          {report.isFromInit &&
            'This cluster is from muster init. Run this where you keep its folders, so that it also revokes the certificate. Then copy the folders as it says:'}
        </p>
      )}
      {spare >= 0 && report.isFromInit && <CommandBox lines={[initRemoveCommand(member)]} />}
    </ConfirmDialog>
  )
}

interface ConfirmDialogProps {
  readonly title: string
  readonly step: Signal<DialogStep>
  /** The label of the confirm button. */
  readonly confirmLabel: string
  readonly isDangerous?: boolean
  /** Undefined if the dialog cannot make the change. */
  readonly onConfirm: (() => void) | undefined
  readonly onClose: () => void
  readonly pendingText: string
  readonly doneText: ComponentChildren
  readonly children: ComponentChildren
}

function ConfirmDialog(props: ConfirmDialogProps) {
  const { title, step, confirmLabel, isDangerous, onConfirm, onClose, pendingText, doneText, children } = props
  const current = step.value
  return (
    <Dialog title={title} onClose={onClose}>
      <div class="steps">
        {current === 'confirming' && children}
        {current === 'pending' && <Notice kind="warn">{pendingText}</Notice>}
        {current === 'done' && <Notice kind="good">{doneText}</Notice>}
        {typeof current === 'object' && <Notice kind="bad">{current.errorMessage}</Notice>}
        <div class="buttons">
          <button type="button" onClick={onClose}>
            {current === 'confirming' && onConfirm !== undefined ? 'Cancel' : 'Close'}
          </button>
          {current === 'confirming' && onConfirm !== undefined && (
            <button type="button" class={isDangerous ? 'danger' : 'main'} onClick={onConfirm}>
              {confirmLabel}
            </button>
          )}
        </div>
      </div>
    </Dialog>
  )
}
