/**
 * `/v2/auth` for the commands on users and roles.
 *
 * Owns: which answers are an error, and their sentences. Leaves to others: the way to a server (cluster).
 */
import type { Command } from 'commander'
import { type AuthClient, type AuthPath, type PeerPortInfo, UPDATE_ONLY } from '../../../src/auth/procedures.ts'
import type { ConnectionFlags } from '../cli/connection.ts'
import { messageIn } from '../cluster/members.ts'
import { Cluster, parseJson, type Question } from '../etcdctl/cluster.ts'
import { CommandFailed, plain, STATUS } from '../etcdctl/failures.ts'
import { pathUrl } from '../etcdctl/go-url.ts'

class RequestRefused extends CommandFailed {
  readonly httpStatus: number

  constructor(httpStatus: number, message: string) {
    super(STATUS.wrong, message)
    this.httpStatus = httpStatus
  }
}

/** The users, roles and switch of one cluster. Bind it with `await using`. */
export class AuthApi implements AuthClient {
  readonly #cluster: Cluster

  private constructor(cluster: Cluster) {
    this.#cluster = cluster
  }

  /** Finds the cluster that a command's flags name. @throws CommandFailed. */
  static async open(made: Command): Promise<AuthApi> {
    const cluster = await Cluster.open(made.optsWithGlobals<ConnectionFlags>())
    cluster.note(`Cluster-Endpoints: ${cluster.endpoints.join(', ')}`)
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
    return this.#ask({ method, target: pathUrl('auth', section, name) + query, ...json })
  }

  statusOf(error: unknown): number | undefined {
    return error instanceof RequestRefused ? error.httpStatus : undefined
  }

  /** Changes a user that exists. @throws CommandFailed, also when etcd has created it instead. */
  async changeUser(name: string, body: object): Promise<void> {
    const target = pathUrl('auth', 'users', name) + UPDATE_ONLY
    const made = `User ${name} was not there, and the server has made it`
    await this.#ask({ method: 'PUT', target, body: JSON.stringify(body), json: true }, made)
  }

  async peerPorts(): Promise<readonly PeerPortInfo[]> {
    const { status, text } = await this.#cluster.ask({ method: 'GET', target: '/muster/v1/cluster' })
    // etcd has no such route.
    if (status === 404) return this.#cluster.members()
    if (status !== 200) throw new RequestRefused(status, messageIn(text))
    return (parseJson(text) as { readonly members: readonly PeerPortInfo[] }).members
  }

  /** False, and nothing is done: whoever is logged in is somebody else, or the server does not say. @throws CommandFailed. */
  async changeOwnPassword(name: string, password: string): Promise<boolean> {
    const me = (await this.#ask({ method: 'GET', target: '/muster/v1/user' }).catch(() => ({}))) as {
      readonly user?: string
    }
    if (me.user !== name) return false
    await this.#ask({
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

  /** @param whenMade the sentence for status 201 where that is an error. */
  async #ask(question: Question, whenMade?: string): Promise<unknown> {
    try {
      const { status, text } = await this.#cluster.ask(question)
      if (status === 201 && whenMade !== undefined) throw new CommandFailed(STATUS.wrong, whenMade)
      if (status !== 200 && status !== 201) throw new RequestRefused(status, messageIn(text))
      return text.trim() === '' ? {} : parseJson(text)
    } catch (error) {
      throw plain(error)
    }
  }
}
