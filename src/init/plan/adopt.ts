/**
 * `muster init --adopt`: makes an admin folder for a running cluster, from what its members tell.
 *
 * A cluster without TLS gets `plain: true`, as the first step of securing it. A cluster whose admin folder is lost keeps its cluster token,
 * options and revocations. The keys of its CAs are gone, so the new folder begins to replace the CAs, as `--replace-ca trust` does.
 */
import type { MemberJson } from '../../api.ts'
import { FolderFile, manifestIn, type OptionValues, optionsIn } from '../../member-folder/files.ts'
import { parseEndpoint } from '../../server/config/urls.ts'
import { AdminFolder } from './admin-folder.ts'
import { nextCaFiles, writeFreshCas } from './certificates.ts'
import { CA_NAMES, defaultCaFiles, withErrorContext } from './cluster-description.ts'
import { answerOf, compareWithMembers, keepRevocations, ownAnswers } from './comparison.ts'
import type { Draft } from './draft.ts'
import { planFolders } from './folders.ts'
import type { MemberAnswer, PlanInputs } from './inputs.ts'
import { memberOptionsFor } from './member-options.ts'
import { appendSpec, LOOPBACK_HOSTS, type MemberSpec, parseHost } from './member-spec.ts'
import { planRefresh } from './membership.ts'
import { CA_STEP_INSTRUCTIONS } from './replace-ca.ts'

/** These follow from a member's name and addresses. What differs in them stays in its folder as a manual edit. */
const DERIVED_OPTIONS = /^(name$|initial-|(listen|advertise)-(client|peer)-urls$)/

export function planAdoption(inputs: PlanInputs, draft: Draft): AdminFolder {
  const { members, whyNoMembers, answers } = inputs.cluster
  if (members === undefined) throw new RangeError(whyNoMembers)
  let specs: readonly MemberSpec[] = []
  for (const member of members.toSorted((a, b) => (a.name < b.name ? -1 : 1)))
    specs = withErrorContext(`cannot adopt the member ${member.name || member.id}`, () =>
      appendSpec(specs, specOf(member)),
    )
  const numberOf = ({ identity }: MemberAnswer): number => identity?.generation?.number ?? -1
  const [newest] = answers
    .filter(({ contents }) => contents !== undefined)
    .toSorted((a, b) => numberOf(b) - numberOf(a))
  if (newest !== undefined) return recoverAdminFolder(inputs, draft, specs, newest)
  if (members.some(({ clientURLs, peerURLs }) => [...clientURLs, ...peerURLs].some((url) => url.startsWith('https:'))))
    throw new RangeError(
      'the members have TLS already, but none reports a folder from muster init. If they run from such folders, upgrade them first. ' +
        'Otherwise keep their certificates, and see docs/tls.md and docs/users.md',
    )
  const admin = AdminFolder.create(inputs, draft, specs)
  writeFreshCas(admin, CA_NAMES, defaultCaFiles)
  admin.editDescription(['plain'], 'true')
  admin.updateRecord({ isFounded: true })
  admin.finishSetUp()
  planFolders(admin)
  return admin
}

function specOf({ name, clientURLs, peerURLs }: MemberJson): MemberSpec {
  const [client, peer] = [clientURLs, peerURLs].map((urls) => {
    const endpoints = urls.map(parseEndpoint)
    return endpoints.find(({ host }) => !/^(localhost$|127\.|::1$)/.test(host)) ?? endpoints[0]
  })
  if (client === undefined || peer === undefined)
    throw new RangeError('it has never run. Start it, or remove it with muster member remove')
  return {
    name,
    host: parseHost(client.host),
    clientPort: client.port,
    peerHost: parseHost(peer.host),
    peerPort: peer.port,
  }
}

function recoverAdminFolder(
  inputs: PlanInputs,
  draft: Draft,
  specs: readonly MemberSpec[],
  newest: MemberAnswer,
): AdminFolder {
  const files = newest.contents?.files ?? {}
  const options = { ...manifestIn(files)?.options, ...optionsIn(files[FolderFile.options] ?? '') }
  const admin = AdminFolder.create(inputs, draft, specs, [])
  const generation = newest.identity?.generation
  admin.updateRecord({
    clusterToken: String(options['initial-cluster-token']),
    isFounded: true,
    ...(generation && { generation }),
  })
  // The newest files must be those of a member that is ahead of all others, or a retired CA could come back.
  compareWithMembers(admin)
  keepRevocations(admin)
  writeFreshCas(admin, CA_NAMES, nextCaFiles)
  // The oldest folders have no ca.pem, so the CA is the one with which this command has verified the members.
  const present = { ca: files[FolderFile.ca] ?? inputs.cluster.clientCa, 'peer-ca': files[FolderFile.peerCa] }
  for (const name of CA_NAMES)
    draft.write(admin.filePath(defaultCaFiles(name).cert), `${present[name]?.trim()}\n${inputs.fresh.cas[name].cert}`)
  if (String(options['advertise-client-urls']).startsWith('http:')) admin.editDescription(['plain'], 'true')
  describeMembers(admin)
  const described = admin.description.memberSpecs
  admin.updateRecord({
    seats: described,
    optionsOfGenerationZero: Object.fromEntries(
      ownAnswers(admin).flatMap(({ name, contents }) =>
        contents === undefined || FolderFile.manifest in contents.files
          ? []
          : [[name, optionsIn(contents.files[FolderFile.options] ?? '')]],
      ),
    ),
    options: Object.fromEntries(described.map((spec) => [spec.name, memberOptionsFor(admin, spec, [])])),
  })
  admin.finishSetUp()
  planRefresh(admin)
  draft.instructions.push(
    'The folders have no certificates yet, so copy them over the present ones, and delete nothing there.',
    CA_STEP_INSTRUCTIONS.trust,
    "At the end, revoke root's old tokens, which muster token list root shows.",
  )
  return admin
}

/** Enters the members' further names and options in the description. What all of them share goes to the top, for later members too. */
function describeMembers(admin: AdminFolder): void {
  const found = admin.description.memberSpecs.flatMap((spec) => {
    const contents = answerOf(admin, spec.name)?.contents
    if (contents === undefined) return []
    const wanted = memberOptionsFor(admin, spec, [])
    const actual: OptionValues = optionsIn(contents.files[FolderFile.options] ?? '')
    const options = Object.entries(actual).filter(
      ([flag, value]) => typeof value === 'string' && value !== wanted[flag] && !DERIVED_OPTIONS.test(flag),
    ) as [string, string][]
    const names = contents.hosts.filter((host) => ![spec.host, ...LOOPBACK_HOSTS].some((own) => isSameHost(own, host)))
    return [{ name: spec.name, options, names }]
  })
  const isSharedName = (name: string): boolean => found.every(({ names }) => names.includes(name))
  const sharedNames = found[0]?.names.filter(isSharedName) ?? []
  if (sharedNames.length > 0) admin.editDescription(['names'], sharedNames)
  for (const { name, options, names } of found) {
    const ownNames = names.filter((one) => !isSharedName(one))
    if (ownNames.length > 0) admin.editDescription(['members', name, 'names'], ownNames)
    for (const [flag, value] of options) {
      const isShared = found.every((other) => other.options.some((option) => option[0] === flag && option[1] === value))
      admin.editDescription(isShared ? ['options', flag] : ['members', name, 'options', flag], value)
    }
  }
}

/** A certificate spells an IPv6 address out. */
function isSameHost(one: string, other: string): boolean {
  const normalize = (host: string): string => (host.includes(':') ? new URL(`http://[${host}]`).host : host)
  return normalize(one) === normalize(other)
}
