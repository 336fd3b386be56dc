/**
 * `muster init --replace-ca`: everybody trusts the new CAs, then those sign, and then the old ones go.
 *
 * A step may be repeated, and is refused until every member has loaded the one before. Only the operator knows when the clients have.
 */
import { existsSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { replaceFile } from '../../../src/platform/replace-file.ts'
import { isAmong } from '../../../src/server/tls/chain.ts'
import { NotYet, retrying } from '../cluster/retry.ts'
import type { AdminFolder } from './admin-folder.ts'
import { Authority, newCa } from './authority.ts'
import { Changes, Mode, textAt } from './changes.ts'
import { CA_NAMES, type CaName, defaultFiles } from './description.ts'
import { hostsFor, type Plan, planFolders } from './folders.ts'
import { planForPresent, type Run } from './membership.ts'
import { clientUrlOf } from './seats.ts'

export const CA_STEPS = {
  trust:
    'Give admin/ca.pem to all other clients. When every member and client has the new files, run: muster init --replace-ca sign',
  sign: 'When every member has the new files, run: muster init --replace-ca finish',
  finish: 'Give admin/ca.pem to all other clients. The old CAs then count nowhere.',
  now: 'Give admin/ca.pem to all other clients. New connections fail until both ends have the new files.',
} as const

/** Members look at their files once a second. */
const LOADED_MS_MAX = 5000

export async function planCaStep(run: Run, step: keyof typeof CA_STEPS): Promise<Plan> {
  const { admin, days } = run
  const begins = step === 'trust' || step === 'now'
  if (begins && namesUnderWay(admin).length === 0) await makeNext(admin)
  const next = await Promise.all(namesUnderWay(admin).map((name) => checkedNext(admin, name)))
  if (next.length === 0) throw new RangeError('no CA is being replaced: begin with muster init --replace-ca trust')
  if (!begins) await retrying({ wait: LOADED_MS_MAX }, () => demandLoaded(run, next, step))
  for (const ca of next) {
    if (step === 'trust') await trust(admin, ca)
    if (step === 'sign' || step === 'now') await install(admin, ca.name, 'key', ca.key)
    if (step === 'finish' || step === 'now') await install(admin, ca.name, 'cert', ca.trusted.join(''))
  }
  await admin.save(new Changes())
  const { changes, steps } = await (step === 'now' ? planFolders(admin, { days }) : planForPresent(run))
  if (step === 'finish' || step === 'now') {
    for (const file of next.flatMap(({ name }) => Object.values(defaultFiles(`next-${name}`))))
      await rm(admin.file(file))
  }
  return { changes, steps: [...steps, CA_STEPS[step]] }
}

/** The operator may bring one CA of their own, or both. */
function namesUnderWay(admin: AdminFolder): readonly CaName[] {
  return CA_NAMES.filter((name) =>
    Object.values(defaultFiles(`next-${name}`)).some((file) => existsSync(admin.file(file))),
  )
}

async function makeNext(admin: AdminFolder): Promise<void> {
  for (const name of CA_NAMES) {
    const [{ cert, key }, files] = [await newCa(name), defaultFiles(`next-${name}`)]
    await replaceFile(admin.file(files.key), key)
    await replaceFile(admin.file(files.cert), cert, { mode: Mode.public })
  }
}

/** A CA that cannot sign for the members is refused before anybody trusts it. */
async function checkedNext(admin: AdminFolder, name: CaName): Promise<Authority> {
  const ca = await Authority.read(name, admin.path, defaultFiles(`next-${name}`))
  for (const seat of admin.description.seats)
    await ca.issue({ name: seat.name, hosts: hostsFor(admin, seat, name), days: 1, earliestMs: 0 })
  return ca
}

async function trust(admin: AdminFolder, next: Authority): Promise<void> {
  const present = await admin.authority(next.name)
  // Members take no certificate from a CA above an intermediate (`Authority.issuers`).
  if (
    next.name === 'peer-ca' &&
    (isAmong(present.signer, next.chain.slice(1)) || isAmong(next.signer, present.chain.slice(1)))
  )
    throw new RangeError(
      'one of the two peer CAs has signed the other: use a new one that is not above or below the present one',
    )
  const added = next.trusted.filter((one) => !isAmong(one, present.trusted))
  await install(admin, next.name, 'cert', [...present.trusted, ...added].join(''))
}

/** Into the folder's own file, of which a copy is kept. The description may name files that others use too. */
async function install(admin: AdminFolder, name: CaName, part: 'cert' | 'key', pem: string): Promise<void> {
  const file = defaultFiles(name)[part]
  const former = await textAt(admin.file(file))
  if (former !== undefined && former !== pem) await replaceFile(admin.file(`former-${Date.now()}-${file}`), former)
  await replaceFile(admin.file(file), pem, { isInternal: true, mode: part === 'key' ? Mode.secret : Mode.public })
  if (admin.description[name][part] !== file) admin.edit([name, part], file)
}

async function demandLoaded(
  { admin, client }: Run,
  next: readonly Authority[],
  step: 'sign' | 'finish',
): Promise<void> {
  for (const seat of admin.record.seats) {
    const { text } = await client.request('GET', '/metrics', { endpoint: clientUrlOf(seat) })
    const hasLoaded = ({ name, signer }: Authority): boolean =>
      text.includes(
        `muster_ca_in_use{side="${name === 'ca' ? 'client' : 'peer'}",sha256="${signer.fingerprint256}"} ${step === 'finish' ? 1 : ''}`,
      )
    if (next.every(hasLoaded)) continue
    throw new NotYet(
      `${seat.name} has not loaded the files of --replace-ca ${step === 'sign' ? 'trust' : 'sign'}: copy ${admin.folderOf(seat)} to ${seat.host}. It must run release 1.3.0 or newer`,
    )
  }
}
