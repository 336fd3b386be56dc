/**
 * The `/v2/auth` client of the user, role and auth commands. It converts error responses to etcdctl's messages.
 */
import type { Command } from 'commander'
import { type AuthClient, type AuthPath, type PeerPortInfo, UPDATE_ONLY } from '../../../src/auth/procedures.ts'
import type { ConnectionFlags } from '../cli/connection.ts'
import { parseErrorMessage } from '../cluster/members.ts'
import { EtcdctlCluster, type EtcdctlRequest, parseJson } from '../etcdctl/cluster.ts'
import { adminCommandError, CommandFailed, ETCDCTL_EXIT } from '../etcdctl/failures.ts'
import { pathUrl } from '../etcdctl/go-url.ts'

class RequestRefused extends CommandFailed {
  readonly httpStatus: number

  constructor(httpStatus: number, message: string) {
    super(ETCDCTL_EXIT.error, message)
    this.httpStatus = httpStatus
  }
}

/** The users, roles and authentication setting of one cluster. Bind it with `await using`. */
export class AuthApi implements AuthClient {
  readonly #cluster: EtcdctlCluster

  private constructor(cluster: EtcdctlCluster) {
    this.#cluster = cluster
  }

  /** Connects to the cluster that a command's flags name. @throws CommandFailed. */
  static async open(cmd: Command): Promise<AuthApi> {
    const cluster = await EtcdctlCluster.open(cmd.optsWithGlobals<ConnectionFlags>())
    cluster.debugLog(`Cluster-Endpoints: ${cluster.endpoints.join(', ')}`)
    return new AuthApi(cluster)
  }

  /** @throws CommandFailed. */
  request(
    method: 'GET' | 'PUT' | 'DELETE',
    [section, name = '']: AuthPath,
    body?: object,
    query = '',
  ): Promise<unknown> {
    const json = body === undefined ? {} : { body: JSON.stringify(body), json: true }
    return this.#send({ method, target: pathUrl('auth', section, name) + query, ...json })
  }

  statusOf(error: unknown): number | undefined {
    return error instanceof RequestRefused ? error.httpStatus : undefined
  }

  /** Updates an existing user. @throws CommandFailed, also when etcd has created the user instead. */
  async changeUser(name: string, body: object): Promise<void> {
    const target = pathUrl('auth', 'users', name) + UPDATE_ONLY
    const createdError = `User ${name} was not there, and the server has made it`
    await this.#send({ method: 'PUT', target, body: JSON.stringify(body), json: true }, createdError)
  }

  async peerPorts(): Promise<readonly PeerPortInfo[]> {
    const response = await this.#cluster.send({ method: 'GET', target: '/muster/v1/cluster' })
    const { status, text } = response
    // etcd has no such route.
    if (status === 404) return this.#cluster.members()
    if (status !== 200) throw new RequestRefused(status, parseErrorMessage(response))
    return (parseJson(text) as { readonly members: readonly PeerPortInfo[] }).members
  }

  /**
   * Changes the password of the logged-in user. Returns false and does nothing if `name` is another user, or if the server does not report
   * the current user. @throws CommandFailed.
   */
  async changeOwnPassword(name: string, password: string): Promise<boolean> {
    const me = (await this.#send({ method: 'GET', target: '/muster/v1/user' }).catch(() => ({}))) as {
      readonly user?: string
    }
    if (me.user !== name) return false
    await this.#send({
      method: 'PUT',
      target: '/muster/v1/user/password',
      body: JSON.stringify({ password }),
      json: true,
    })
    return true
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#cluster.close()
  }

  /** @param createdError If given, status 201 is treated as an error with this message. */
  async #send(request: EtcdctlRequest, createdError?: string): Promise<unknown> {
    try {
      const response = await this.#cluster.send(request)
      const { status, text } = response
      if (status === 201 && createdError !== undefined) throw new CommandFailed(ETCDCTL_EXIT.error, createdError)
      if (status !== 200 && status !== 201) throw new RequestRefused(status, parseErrorMessage(response))
      return text.trim() === '' ? {} : parseJson(text)
    } catch (error) {
      throw adminCommandError(error)
    }
  }
}
