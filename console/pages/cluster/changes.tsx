/**
 * Changes of the members: each is asked about before, with what it does to the majority, and followed until it is done.
 *
 * Owns: the questions and what is told meanwhile. Leaves to others: whether a change may be made, which the members decide.
 */

import { type Signal, useSignal } from '@preact/signals'
import type { ComponentChildren } from 'preact'
import {
  addMember,
  type ClusterMember,
  type ClusterReport,
  handOver,
  type Listed,
  removeMember,
} from '../../api/cluster.ts'
import { ApiError } from '../../api/http.ts'
import { failureOf } from '../../api/messages.ts'
import { Dialog, DialogButtons } from '../../parts/dialog.tsx'
import { Notice } from '../../parts/notice.tsx'
import { cluster } from '../../state.ts'
import { startCommand } from './command.ts'
import { majorityOf, nameOf, quorum } from './findings.ts'

export type Change = { readonly kind: 'add' } | { readonly kind: 'remove' | 'handOver'; readonly member: ClusterMember }

export interface ChangeProps {
  readonly report: ClusterReport
  readonly onClose: () => void
}

export function ChangeDialog({ change, ...props }: ChangeProps & { readonly change: Change }) {
  if (change.kind === 'add') return <Add {...props} />
  if (change.kind === 'remove') return <Remove {...props} member={change.member} />
  return <HandOver {...props} member={change.member} />
}

/** A change on its way: nothing yet, being made, made, or refused with a reason. */
type Step = 'asking' | 'making' | 'made' | { readonly refused: string }

async function make(step: Signal<Step>, change: () => Promise<void>): Promise<void> {
  step.value = 'making'
  try {
    await change()
    step.value = 'made'
  } catch (error) {
    step.value = { refused: reasonOf(error) }
  }
}

function reasonOf(error: unknown): string {
  if (!(error instanceof ApiError)) return failureOf(error)
  if (error.status === 401) return 'Only root may change the members. Log in as root. Nothing was changed.'
  // These refusals have status 500, as in etcd, but come before anything is proposed.
  const isRefused = /\(MUSTER_(MEMBERS_UNSETTLED|LAST_MEMBER)\)$/.test(error.message)
  return isRefused ? `${error.message}. Nothing was changed.` : failureOf(error)
}

function HandOver({ report, member, onClose }: ChangeProps & { readonly member: ClusterMember }) {
  const step = useSignal<Step>('asking')
  const leader = report.members.find(({ id }) => id === report.leader)
  const { needed, voters } = quorum(report)
  return (
    <Question
      title={`Hand over leadership from ${nameOf(member)}?`}
      step={step}
      act="Hand over"
      onAct={() => void make(step, async () => void (await handOver(cluster.value, member.id)))}
      onClose={onClose}
      making="Another member is taking over…"
      made={
        leader === undefined || leader.id === member.id
          ? 'Leadership was handed over.'
          : `${nameOf(leader)} is now the leader.`
      }
    >
      <p>
        The most up-to-date follower takes over. Writes pause briefly, and nothing is lost. The quorum stays at {needed}{' '}
        of {voters} voting members.
      </p>
    </Question>
  )
}

function Remove({ report, member, onClose }: ChangeProps & { readonly member: ClusterMember }) {
  const step = useSignal<Step>('asking')
  const { voters, here } = quorum(report)
  const left = voters - (member.isLearner ? 0 : 1)
  const hereAfter = here - (member.isLearner || member.answers === 'silent' ? 0 : 1)
  const spare = hereAfter - majorityOf(left)
  const isGone = !report.members.some(({ id }) => id === member.id)
  return (
    <Question
      title={`Remove ${nameOf(member)} from the cluster?`}
      step={step}
      act="Remove"
      isDangerous
      onAct={() => void make(step, () => removeMember(cluster.value, member.id))}
      onClose={onClose}
      making={`${nameOf(member)} is being removed…`}
      made={isGone ? `${nameOf(member)} was removed.` : `${nameOf(member)} is leaving…`}
    >
      <p>
        {left === 1 ? 'One member is' : `${left} members are`} left to vote, and {majorityOf(left)} will be needed to
        write. {spare > 0 ? `The cluster can then lose ${spare} more.` : 'If another one is lost then, writes stop.'}
      </p>
      <p>
        It shuts down, and cannot rejoin with its old data.{' '}
        {member.id === report.leader && 'It hands over leadership first. '}
        {member.id === report.asked &&
          cluster.value.name === '' &&
          'It serves this page, so open the console of another member afterwards.'}
      </p>
    </Question>
  )
}

interface QuestionProps {
  readonly title: string
  readonly step: Signal<Step>
  /** On the button. */
  readonly act: string
  readonly isDangerous?: boolean
  readonly onAct: () => void
  readonly onClose: () => void
  readonly making: string
  readonly made: string
  readonly children: ComponentChildren
}

function Question({ title, step, act, isDangerous = false, onAct, onClose, making, made, children }: QuestionProps) {
  const now = step.value
  return (
    <Dialog title={title} onClose={onClose}>
      <div class="steps">
        {now === 'asking' && children}
        {now === 'making' && <Notice kind="look">{making}</Notice>}
        {now === 'made' && <Notice kind="good">{made}</Notice>}
        {typeof now === 'object' && <Notice kind="bad">{now.refused}</Notice>}
        <div class="buttons">
          <button type="button" onClick={onClose}>
            {now === 'asking' ? 'Cancel' : 'Close'}
          </button>
          {now === 'asking' && (
            <button type="button" class={isDangerous ? 'danger' : 'main'} onClick={onAct}>
              {act}
            </button>
          )}
        </div>
      </div>
    </Dialog>
  )
}

function Add({ report, onClose }: ChangeProps) {
  const step = useSignal<Step>('asking')
  const added = useSignal<{ readonly member: Listed; readonly name: string; readonly command: string } | undefined>(
    undefined,
  )
  const { voters } = quorum(report)
  const submit = (event: SubmitEvent): void => {
    event.preventDefault()
    const fields = new FormData(event.currentTarget as HTMLFormElement)
    const name = String(fields.get('name'))
    void make(step, async () => {
      const member = await addMember(cluster.value, String(fields.get('url')))
      added.value = { member, name, command: startCommand(report, member, name) }
    })
  }
  if (added.value !== undefined) return <Start report={report} {...added.value} onClose={onClose} />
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
        {typeof step.value === 'object' && <Notice kind="bad">{step.value.refused}</Notice>}
        <DialogButtons disabled={step.value === 'making'}>{step.value === 'making' ? 'Adding…' : 'Add'}</DialogButtons>
      </form>
    </Dialog>
  )
}

interface StartProps extends ChangeProps {
  readonly member: Listed
  readonly name: string
  readonly command: string
}

function Start({ report, member, name, command, onClose }: StartProps) {
  const isCopied = useSignal(false)
  const now = report.members.find(({ id }) => id === member.id)
  const isSecure = member.peerURLs.some((url) => url.startsWith('https:'))
  // Browsers give pages without TLS no clipboard, except on the same machine: the text can be selected.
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
        <Notice kind={now?.answers === 'now' && !now.isLearner ? 'good' : 'look'}>{progressOf(now, name)}</Notice>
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
