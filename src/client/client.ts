/**
 * `MusterClient`, the client for the v2 API: keys, listings, watches and members. It works with muster and with etcd 0.4 to 3.5.
 *
 * It is a `ClusterClient` with the connection pools that a long-lived program needs.
 */
import { ClusterClient } from './cluster-client.ts'
import type { ClientOptions } from './options.ts'
import { UndiciTransport } from './transport/undici-transport.ts'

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
  /** @throws RangeError for an invalid endpoint or numeric option. */
  constructor(options: ClientOptions) {
    super(options, (settings) => new UndiciTransport(settings))
  }
}
