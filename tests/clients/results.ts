/**
 * Records the result of each client in each setup, for the matrix in COMPATIBILITY.md.
 *
 * Owns: the client and setup names, and writing one file per passed test to the directory in `CLIENT_RESULTS`. A failed or skipped test
 * writes no file.
 */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { onTestFinished } from 'vitest'

/** Columns of the matrix. */
export const SETUPS = ['one', 'three', 'tls', 'tlsThree', 'auth'] as const
export type Setup = (typeof SETUPS)[number]

/** Rows of the matrix. */
export const CLIENTS = ['etcdctl', 'python-etcd', 'node-etcd', 'Patroni'] as const
export type ClientName = (typeof CLIENTS)[number]

/** Rows of the second table. These clients run in one setup, `tokens`: three members from `muster init`, and a service's token. */
export const SECURE_CLIENTS = ['grpc-go', 'consul/api', 'go-kit', 'viper', 'etcd client/v2'] as const
export type SecureClientName = (typeof SECURE_CLIENTS)[number]

/** Rows of the third table. These clients register at a local proxy of that cluster, which is the setup `registration`. */
export const REGISTERING_CLIENTS = ['consul/api', 'go-kit', 'consul (npm)', 'python-consul2'] as const
export type RegisteringClientName = (typeof REGISTERING_CLIENTS)[number]

export interface Result {
  readonly client: ClientName | SecureClientName | RegisteringClientName
  /** As the client says it. */
  readonly version: string
  readonly setup: Setup | 'tokens' | 'registration'
}

/** Notes that everything held, once the running test is over and has passed. */
export function noteWhenPassed(result: Result): void {
  const folder = process.env['CLIENT_RESULTS']
  if (folder === undefined) return
  onTestFinished(({ task }) => {
    if (task.result?.state !== 'pass') return
    writeFileSync(join(folder, `${encodeURIComponent(result.client)}.${result.setup}.json`), JSON.stringify(result))
  })
}
