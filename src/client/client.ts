/**
 * The v2 API from Node.js: keys, listings, watches, members. Works against muster and against etcd 0.4 to 3.5.
 *
 * Owns: the client that programs use, with connections for a long life. Leaves to others: everything that it can do (cluster-client).
 */
import { ClusterClient } from './cluster-client.ts'
import type { ClientOptions } from './options.ts'
import { Wire } from './transport/wire.ts'

/**
 * A client of one cluster. Close it at the end, or bind it with `await using`.
 *
 * ```ts
 * await using client = new MusterClient({ endpoints: ['http://127.0.0.1:2379'] })
 * await client.set('/config/colour', 'blue')
 * for await (const view of client.follow('/config')) console.log(view.index, view.nodes)
 * ```
 */
export class MusterClient extends ClusterClient {
  /** @throws RangeError on an endpoint that is none, and on numbers that make no sense. */
  constructor(options: ClientOptions) {
    super(options, (settings) => new Wire(settings))
  }
}
