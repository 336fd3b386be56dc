/**
 * Writes a data directory as `README.md` describes, along with the contents that a reader must find in it.
 *
 * Usage: `node tests/old-data/make.ts FOLDER`
 *
 * Run it in a checkout of the release whose data should be kept. The members are real processes from that checkout.
 */
import { cp, mkdir, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { MemberProcess, planMembers } from '../support/member-process.ts'
import { makeScratchDir } from '../support/scratch.ts'

const ROOT = `Basic ${Buffer.from('root:root-secret').toString('base64')}`
/** LevelDB's lock and its notes for people. */
const NOT_DATA = /\/(LOCK|LOG|LOG\.old)$/

/** Ten years and more: these keys live as long as the test. */
const LONG_TTL = '1000000000'

const PATHS = [
  '/v2/keys/?recursive=true&sorted=true',
  '/v2/keys/_secret/plan',
  '/v2/keys/app/_inner',
  '/v2/keys/queue?sorted=true',
  '/v2/auth/users',
  '/v2/auth/users/ann',
  '/v2/auth/roles/reader',
  '/v2/auth/enable',
  '/muster/v1/tokens',
]

type Form = Readonly<Record<string, string>>

async function ask(member: MemberProcess, method: string, path: string, body?: Form | object): Promise<unknown> {
  const isForm = path.startsWith('/v2/keys')
  const reply = await fetch(member.url + path, {
    method,
    headers: { authorization: ROOT, ...(isForm || body === undefined ? {} : { 'content-type': 'application/json' }) },
    ...(body === undefined ? {} : { body: isForm ? new URLSearchParams(body as Form) : JSON.stringify(body) }),
  })
  const text = await reply.text()
  if (!reply.ok && !isForm) throw new Error(`${method} ${path}: ${reply.status} ${text}`)
  return text === '' ? undefined : JSON.parse(text)
}

const put = (member: MemberProcess, key: string, form: Form): Promise<unknown> =>
  ask(member, 'PUT', `/v2/keys${key}`, form)

const renew = (member: MemberProcess, ...keys: readonly string[]): Promise<unknown> =>
  ask(member, 'POST', '/muster/v1/renew', { keys, ttl: 2 * Number(LONG_TTL) })

async function firstKeys(member: MemberProcess): Promise<void> {
  await put(member, '/app/config', { value: 'one' })
  await put(member, '/app/config', { value: 'two' })
  await put(member, '/app/umlaut ü/snow ☃', { value: 'schön 𝄞' })
  await put(member, '/app/empty', { value: '' })
  await put(member, '/app/large', { value: 'large value '.repeat(60) })
  await put(member, '/_secret/plan', { value: 'hidden' })
  await put(member, '/app/_inner', { value: 'hidden below' })
  await put(member, '/directory/empty', { dir: 'true' })
  await put(member, '/lease/file', { value: 'kept', ttl: LONG_TTL })
  await put(member, '/lease/directory', { dir: 'true', ttl: LONG_TTL })
  await put(member, '/lease/directory/inside', { value: 'in it' })
  await put(member, '/lease/late', { value: 'renewed in the log', ttl: LONG_TTL })
  await renew(member, '/lease/file', '/lease/directory')
  for (const value of ['first', 'second', 'third']) await ask(member, 'POST', '/v2/keys/queue', { value })
  await put(member, '/gone/deleted', { value: 'x' })
  await ask(member, 'DELETE', '/v2/keys/gone?recursive=true')
  for (let at = 0; at < 20; at += 1) await put(member, `/many/key-${at}`, { value: `value ${at}` })
}

async function users(member: MemberProcess): Promise<void> {
  await ask(member, 'PUT', '/v2/auth/users/root', { user: 'root', password: 'root-secret' })
  await ask(member, 'PUT', '/v2/auth/roles/reader', {
    role: 'reader',
    permissions: { kv: { read: ['/app/*'], write: ['/queue/*'] } },
  })
  await ask(member, 'PUT', '/v2/auth/users/ann', { user: 'ann', password: 'ann-secret', roles: ['reader'] })
  await ask(member, 'PUT', '/v2/auth/enable')
  await ask(member, 'POST', '/muster/v1/tokens', { user: 'ann', note: 'kept' })
}

/** What comes last, and is only in the log when the member is killed. */
async function lastKeys(member: MemberProcess): Promise<void> {
  await put(member, '/app/config?prevValue=two', { value: 'three' })
  await put(member, '/last/one', { value: 'only in the log' })
  await renew(member, '/lease/late')
  await ask(member, 'DELETE', '/v2/keys/many/key-7')
  await ask(member, 'POST', '/v2/keys/queue', { value: 'fourth' })
}

/** Everything that a client sees: what each path answers. */
async function seen(member: MemberProcess): Promise<object> {
  const answers: Record<string, unknown> = {}
  for (const path of PATHS) answers[path] = await ask(member, 'GET', path)
  const last = answers['/v2/keys/queue?sorted=true'] as { node: { nodes: { modifiedIndex: number }[] } }
  const end = last.node.nodes.at(-1)?.modifiedIndex ?? 0
  for (let index = 1; index <= end;) {
    const path = `/v2/keys/?recursive=true&wait=true&waitIndex=${index}`
    const event = (await ask(member, 'GET', path)) as { node: { modifiedIndex: number } }
    answers[path] = event
    index = event.node.modifiedIndex + 1
  }
  const { id } = (await ask(member, 'GET', '/v2/stats/self')) as { id: string }
  return { memberId: id, answers }
}

/** @returns the member whose data are kept: killed, with its last writes in the log alone. */
async function live(names: readonly string[], folder: string): Promise<readonly [MemberProcess, object]> {
  const members = (await planMembers(names, folder)).map((spec) => new MemberProcess(spec))
  try {
    const kept = members[0] as MemberProcess
    await Promise.all(members.map((member) => member.start()))
    await firstKeys(kept)
    await users(kept)
    // An orderly restart moves what there is into tables.
    await kept.terminate()
    await kept.start()
    await lastKeys(kept)
    const expected = await seen(kept)
    return [kept, expected]
  } finally {
    await Promise.all(members.filter((member) => member.running).map((member) => member.kill()))
  }
}

const target = process.argv[2]
if (target === undefined) throw new Error('say where to write: node tests/old-data/make.ts FOLDER')
for (const [name, names] of Object.entries({ alone: ['m1'], 'of-three': ['m1', 'm2', 'm3'] })) {
  const scratch = await makeScratchDir()
  const [member, expected] = await live(names, scratch)
  const folder = join(target, name)
  await mkdir(folder, { recursive: true })
  await cp(member.spec.dataDir, join(folder, 'data'), { recursive: true, filter: (path) => !NOT_DATA.test(path) })
  await writeFile(join(folder, 'expected.json'), `${JSON.stringify(expected, undefined, 2)}\n`)
  await rm(scratch, { recursive: true })
}
