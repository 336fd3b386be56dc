/**
 * The dialog that adds a member, and then shows the command that starts it. On a cluster from `muster init` it only shows commands, because
 * the member needs certificates that only that command can make.
 */

import { signal, useSignal } from '@preact/signals'
import { opensFirstPeerPort } from '../../../src/auth/procedures.ts'
import {
  defaultClientUrl,
  hasPeerAddress,
  INIT_DIRECTORY,
  initAddCommand,
  type NewMember,
  newMemberProblem,
  startCommand,
} from '../../../src/client/cluster/new-member.ts'
import { majorityOf, quorumOf } from '../../../src/client/cluster/quorum.ts'
import { addMember, type ClusterMember, type ClusterOverview } from '../../api/cluster.ts'
import { CommandBox } from '../../parts/command.tsx'
import { Dialog, DialogButtons } from '../../parts/dialog.tsx'
import { boundTo } from '../../parts/hooks.ts'
import { Notice } from '../../parts/notice.tsx'
import { hasAuth } from '../../permissions.ts'
import { cluster } from '../../state.ts'
import { type DialogStep, type MembershipDialogProps, runChange } from './membership-dialogs.tsx'

const OPEN_PORT_MESSAGE =
  'Any client that reaches a peer URL without TLS could bypass the logins. Use https with peer certificates. Behind a firewall, use muster member add --allow-open-peer-port.'

/** The cluster learns a member's name and client URL only when it starts. For any member but the last, the dialog asks for them again. */
const lastEntered = signal<NewMember | undefined>(undefined)

/** @param member A member that was added and has not started, whose command is wanted again. */
export function AddMemberDialog({ report, member, onClose }: MembershipDialogProps<ClusterMember | undefined>) {
  const entered = lastEntered.value
  const step = useSignal<DialogStep>(member && entered && hasPeerAddress(member, entered) ? 'done' : 'confirming')
  const peerUrl = useSignal(member?.peerURLs[0] ?? '')
  if (step.value === 'done' && entered !== undefined)
    return <StartMemberDialog report={report} member={entered} onClose={onClose} />
  const { voters } = quorumOf(report.members)
  const isAdding = member === undefined && report.isFromInit !== true
  const suggestedUrl = defaultClientUrl(report, peerUrl.value)
  const submit = (event: SubmitEvent): void => {
    event.preventDefault()
    const fields = new FormData(event.currentTarget as HTMLFormElement)
    const wanted = {
      name: String(fields.get('name')).trim(),
      peerURLs: member?.peerURLs ?? [peerUrl.value],
      clientUrl: String(fields.get('client')) || suggestedUrl,
    }
    void runChange(step, async () => {
      const problem = newMemberProblem(report, wanted)
      if (problem !== undefined) throw new RangeError(problem)
      if (isAdding && hasAuth.value && opensFirstPeerPort(report.members, wanted.peerURLs))
        throw new RangeError(OPEN_PORT_MESSAGE)
      const { peerURLs } = isAdding ? await addMember(cluster.value, peerUrl.value) : wanted
      lastEntered.value = { ...wanted, peerURLs }
    })
  }
  const scheme = report.members[0]?.peerURLs[0]?.startsWith('https:') ? 'https' : 'http'
  return (
    <Dialog title={member === undefined ? 'Add a member' : 'Start a member'} onClose={onClose}>
      <form class="steps" onSubmit={submit}>
        <p>
          {voters + 1} members will vote, and {majorityOf(voters + 1)} will be needed to write. The new member votes
          once it has caught up.{' '}
          {voters % 2 === 1 && voters > 1 && 'An even number of members tolerates no extra failure, so add two.'}
        </p>
        {report.isFromInit && <p>This cluster is from muster init, so that command adds the member.</p>}
        {report.isFromInit === undefined && <p>If this cluster is from muster init, use muster init --add instead.</p>}
        <label>
          Name
          <input name="name" required autofocus placeholder="d" />
        </label>
        <label>
          Peer URL
          <input
            type="url"
            required
            readOnly={member !== undefined}
            placeholder={`${scheme}://10.0.0.4:2380`}
            {...boundTo(peerUrl)}
          />
        </label>
        <label>
          Client URL
          <input name="client" type="url" placeholder={suggestedUrl || 'Default: the port below the peer port'} />
        </label>
        {typeof step.value === 'object' && <Notice kind="bad">{step.value.errorMessage}</Notice>}
        <DialogButtons disabled={step.value === 'pending'}>
          {!isAdding ? 'Show the command' : step.value === 'pending' ? 'Adding…' : 'Add'}
        </DialogButtons>
      </form>
    </Dialog>
  )
}

function StartMemberDialog({ report, member, onClose }: MembershipDialogProps<NewMember>) {
  const { name, peerURLs, clientUrl } = member
  const isSecure = [...peerURLs, clientUrl].some((url) => url.startsWith('https:'))
  return (
    <Dialog title={`Now start ${name}`} onClose={onClose}>
      <div class="steps">
        {report.isFromInit ? (
          <>
            <p>
              Unless {name} has its folder already, run this where you keep {INIT_DIRECTORY}, or name that directory
              with --dir. It adds the member, and writes its folder:
            </p>
            <CommandBox label="Command that adds it" lines={[initAddCommand(member)]} />
            <p>Copy the folders as it says. Then run this on the new member's machine:</p>
          </>
        ) : (
          <p>
            Run this on its machine, with an empty data directory
            {isSecure && ' and the same TLS flags as the other members'}:
          </p>
        )}
        <CommandBox lines={startCommand(report, member)} />
        <Progress report={report} member={member} />
        <div class="buttons">
          <button type="button" class="main" onClick={onClose}>
            Close
          </button>
        </div>
      </div>
    </Dialog>
  )
}

function Progress({ report, member }: { readonly report: ClusterOverview; readonly member: NewMember }) {
  const listed = report.members.find((one) => hasPeerAddress(one, member))
  if (listed?.answers !== 'now') return <Notice kind="warn">Waiting for {member.name} to start…</Notice>
  if (listed.isLearner) return <Notice kind="warn">{member.name} is running and catching up…</Notice>
  return <Notice kind="good">{member.name} has caught up and is a voting member.</Notice>
}
