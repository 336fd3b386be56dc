/**
 * Errors that prevent a member from discovering the initial members.
 *
 * The codes are public API. Each message is one sentence for the user. It includes etcd's message where one exists, since users search for
 * those.
 */
import { CodedError } from '../../platform/coded-error.ts'
import type { InitialClusterMember } from '../config/config.ts'

/** The codes of a DiscoveryError. A code is never reused. */
export type DiscoveryErrorCode =
  /** The token's cluster is already full, and this member is not part of it. */
  | 'MUSTER_DISCOVERY_FULL'
  /** This member is already registered with the token. */
  | 'MUSTER_DISCOVERY_TAKEN'
  /** The token is unusable: it has no size, or its entries do not form a valid cluster. */
  | 'MUSTER_DISCOVERY_BAD_TOKEN'
  /** The SRV records of the domain do not describe a cluster that includes this member. */
  | 'MUSTER_DISCOVERY_SRV'

export class DiscoveryError extends CodedError<DiscoveryErrorCode> {
  override readonly name = 'DiscoveryError'
  /** The members of the cluster that is full; empty for other codes. */
  readonly members: readonly InitialClusterMember[]

  constructor(
    code: DiscoveryErrorCode,
    message: string,
    members: readonly InitialClusterMember[] = [],
    cause?: unknown,
  ) {
    super(code, message, cause)
    this.members = members
  }
}
