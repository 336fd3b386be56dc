/**
 * Dialogs for membership changes and leadership transfer. Each shows the effect on the quorum, waits for confirmation, and then shows the
 * progress. The members decide whether a change is allowed.
 *
 * In the API's response, `answers` is `now` for a reachable member and `silent` for an unreachable one, and `asked` is the id of the member
 * that handled the request.
 */

import { type Signal, useSignal } from '@preact/signals'
import type { ComponentChildren } from 'preact'
import { isRejectedChange } from '../../../src/api.ts'
import {
  addMember,
  type ClusterMember,
  type ClusterOverview,
  type ListedMember,
  removeMember,
  transferLeadership,
} from '../../api/cluster.ts'
import { HttpApiError } from '../../api/http.ts'
import { describeWriteFailure } from '../../api/messages.ts'
import { Dialog, DialogButtons } from '../../parts/dialog.tsx'
import { Notice } from '../../parts/notice.tsx'
import { cluster } from '../../state.ts'
import { majorityOf, memberNameOf, quorumOf } from './findings.ts'
import { buildStartCommand } from './start-command.ts'

export type MemberAction =
  { readonly kind: 'add' } | { readonly kind: 'remove' | 'transferLeadership'; readonly member: ClusterMember }

export interface MembershipDialogProps {
  readonly report: ClusterOverview
  readonly onClose: () => void
}

export function MembershipDialog({ change, ...props }: MembershipDialogProps & { readonly change: MemberAction }) {
  if (change.kind === 'add') return <AddMemberDialog {...props} />
  if (change.kind === 'remove') return <RemoveMemberDialog {...props} member={change.member} />
  return <TransferLeadershipDialog {...props} member={change.member} />
}

/** The state of a dialog: waiting for confirmation, in progress, done, or failed with a message. */
type DialogStep = 'confirming' | 'pending' | 'done' | { readonly errorMessage: string }

async function runChange(step: Signal<DialogStep>, change: () => Promise<void>): Promise<void> {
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

function TransferLeadershipDialog({
  report,
  member,
  onClose,
}: MembershipDialogProps & { readonly member: ClusterMember }) {
  const step = useSignal<DialogStep>('confirming')
  const leader = report.members.find(({ id }) => id === report.leader)
  const { needed, voters } = quorumOf(report)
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

function RemoveMemberDialog({ report, member, onClose }: MembershipDialogProps & { readonly member: ClusterMember }) {
  const step = useSignal<DialogStep>('confirming')
  const { voters, reachable } = quorumOf(report)
  const votersAfter = voters - (member.isLearner ? 0 : 1)
  const reachableAfter = reachable - (member.isLearner || member.answers === 'silent' ? 0 : 1)
  const tolerableFailures = reachableAfter - majorityOf(votersAfter)
  const isRemoved = !report.members.some(({ id }) => id === member.id)
  return (
    <ConfirmDialog
      title={`Remove ${memberNameOf(member)} from the cluster?`}
      step={step}
      confirmLabel="Remove"
      isDangerous
      onConfirm={() => void runChange(step, () => removeMember(cluster.value, member.id))}
      onClose={onClose}
      pendingText={`${memberNameOf(member)} is being removed…`}
      doneText={isRemoved ? `${memberNameOf(member)} was removed.` : `${memberNameOf(member)} is leaving…`}
    >
      <p>
        {votersAfter === 1 ? 'One member is' : `${votersAfter} members are`} left to vote, and {majorityOf(votersAfter)}{' '}
        will be needed to write.{' '}
        {tolerableFailures > 0
          ? `The cluster can then lose ${tolerableFailures} more.`
          : 'If another one is lost then, writes stop.'}
      </p>
      <p>
        It shuts down, and cannot rejoin with its old data.{' '}
        {member.id === report.leader && 'It hands over leadership first. '}
        {member.id === report.asked &&
          cluster.value.name === '' &&
          'It serves this page, so open the console of another member afterwards.'}
      </p>
    </ConfirmDialog>
  )
}

interface ConfirmDialogProps {
  readonly title: string
  readonly step: Signal<DialogStep>
  /** The label of the confirm button. */
  readonly confirmLabel: string
  readonly isDangerous?: boolean
  readonly onConfirm: () => void
  readonly onClose: () => void
  readonly pendingText: string
  readonly doneText: string
  readonly children: ComponentChildren
}

function ConfirmDialog({
  title,
  step,
  confirmLabel,
  isDangerous = false,
  onConfirm,
  onClose,
  pendingText,
  doneText,
  children,
}: ConfirmDialogProps) {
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
            {current === 'confirming' ? 'Cancel' : 'Close'}
          </button>
          {current === 'confirming' && (
            <button type="button" class={isDangerous ? 'danger' : 'main'} onClick={onConfirm}>
              {confirmLabel}
            </button>
          )}
        </div>
      </div>
    </Dialog>
  )
}

function AddMemberDialog({ report, onClose }: MembershipDialogProps) {
  const step = useSignal<DialogStep>('confirming')
  const added = useSignal<
    { readonly member: ListedMember; readonly name: string; readonly command: string } | undefined
  >(undefined)
  const { voters } = quorumOf(report)
  const submit = (event: SubmitEvent): void => {
    event.preventDefault()
    const fields = new FormData(event.currentTarget as HTMLFormElement)
    const name = String(fields.get('name'))
    void runChange(step, async () => {
      const member = await addMember(cluster.value, String(fields.get('url')))
      added.value = { member, name, command: buildStartCommand(report, member, name) }
    })
  }
  if (added.value !== undefined) return <StartMemberDialog report={report} {...added.value} onClose={onClose} />
  return (
    <Dialog title="Add a member" onClose={onClose}>
      <form class="steps" onSubmit={submit}>
        <p>
          {voters + 1} members will vote, and {majorityOf(voters + 1)} will be needed to write. The new member votes
          once it has caught up.{' '}
          {voters % 2 === 1 && voters > 1 && 'An even number of members tolerates no extra failure, so add two.'}
        </p>
        <label>
          Name
          <input name="name" required autofocus placeholder="d" />
        </label>
        <label>
          Peer URL
          <input name="url" type="url" required pattern="https?://.+" placeholder="http://10.0.0.4:2380" />
        </label>
        {typeof step.value === 'object' && <Notice kind="bad">{step.value.errorMessage}</Notice>}
        <DialogButtons disabled={step.value === 'pending'}>
          {step.value === 'pending' ? 'Adding…' : 'Add'}
        </DialogButtons>
      </form>
    </Dialog>
  )
}

interface StartMemberProps extends MembershipDialogProps {
  readonly member: ListedMember
  readonly name: string
  readonly command: string
}

function StartMemberDialog({ report, member, name, command, onClose }: StartMemberProps) {
  const isCopied = useSignal(false)
  const current = report.members.find(({ id }) => id === member.id)
  const isSecure = member.peerURLs.some((url) => url.startsWith('https:'))
  // The clipboard API is unavailable without TLS, except on localhost. The user can then select the text instead.
  const { clipboard } = navigator as { readonly clipboard?: Clipboard }
  return (
    <Dialog title={`Now start ${name}`} onClose={onClose}>
      <div class="steps">
        <p>
          Run this on its machine, with an empty data directory
          {isSecure && ' and the same TLS flags as the other members'}:
        </p>
        <textarea
          class="command"
          aria-label="Command line"
          readOnly
          rows={command.split('\n').length}
          value={command}
        />
        <Notice kind={current?.answers === 'now' && !current.isLearner ? 'good' : 'warn'}>
          {progressOf(current, name)}
        </Notice>
        <div class="buttons">
          {clipboard !== undefined && (
            <button
              type="button"
              onClick={async () => {
                await clipboard.writeText(command)
                isCopied.value = true
              }}
            >
              {isCopied.value ? 'Copied' : 'Copy'}
            </button>
          )}
          <button type="button" class="main" onClick={onClose}>
            Close
          </button>
        </div>
      </div>
    </Dialog>
  )
}

function progressOf(member: ClusterMember | undefined, name: string): string {
  if (member === undefined || member.answers !== 'now') return `Waiting for ${name} to start…`
  return member.isLearner ? `${name} is running and catching up…` : `${name} has caught up and is a voting member.`
}
