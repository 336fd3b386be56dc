/**
 * Starts a member with authentication enabled, a root user, and users with limited permissions. Contains no assertions.
 */
import { startCluster } from '../support/cluster.ts'
import type { MemberProcess } from '../support/member-process.ts'

/** Basic auth as the API takes it. */
export function headersOf(login: string): Record<string, string> {
  return { Authorization: `Basic ${Buffer.from(login).toString('base64')}` }
}

/** Asks a member as somebody. @returns status and text. */
export async function ask(
  url: string,
  method: string,
  target: string,
  login = '',
  body?: object,
): Promise<{ readonly status: number; readonly text: string }> {
  const isForm = target.startsWith('/v2/keys')
  const text = isForm ? new URLSearchParams(body as Record<string, string>).toString() : JSON.stringify(body)
  const response = await fetch(`${url}${target}`, {
    method,
    headers: {
      ...(login === '' ? {} : headersOf(login)),
      ...(isForm ? { 'Content-Type': 'application/x-www-form-urlencoded' } : {}),
    },
    ...(body === undefined ? {} : { body: text }),
  })
  return { status: response.status, text: await response.text() }
}

export interface MemberWithUsers {
  readonly url: string
  readonly member: MemberProcess
}

/**
 * Starts a member with the users `root` and `al`, the second of whom may read and change what is below /services. Requests without a
 * login may do nothing. Its log says all that it can say.
 */
export async function startWithUsers(rootPassword: string, alPassword: string): Promise<MemberWithUsers> {
  const { members } = await startCluster({ members: 1, args: ['--log-level', 'debug'] })
  const [member] = members as readonly [MemberProcess]
  const put = async (target: string, body?: object): Promise<void> => {
    const { status, text } = await ask(member.url, 'PUT', target, '', body)
    if (status >= 300) throw new Error(`${target} answered ${status}: ${text}`)
  }
  const services = { kv: { read: ['/services/*'], write: ['/services/*'] } }
  await put('/v2/keys/services/web/1', { value: '10.0.0.1:80' })
  await put('/v2/keys/secret', { value: 'of-the-chief' })
  await put('/v2/auth/users/root', { user: 'root', password: rootPassword })
  await put('/v2/auth/roles/registrar', { role: 'registrar', permissions: services })
  await put('/v2/auth/users/al', { user: 'al', password: alPassword, roles: ['registrar'] })
  await put('/v2/auth/roles/guest', { role: 'guest', permissions: { kv: { read: [], write: [] } } })
  await put('/v2/auth/enable')
  return { url: member.url, member }
}
