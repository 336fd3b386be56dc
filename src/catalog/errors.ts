/**
 * `RegisterError` and its codes, which are public API. Failures of the store are reported as `ClientError` instead.
 */
import { CodedError } from '../platform/coded-error.ts'

/** The codes of a RegisterError. A code is never reused. */
export type RegisterErrorCode =
  /** The name, id, address or metadata of an instance is invalid. */
  | 'MUSTER_REGISTER_BAD_INSTANCE'
  /** The settings are invalid or inconsistent, such as a TTL shorter than three heartbeats. */
  | 'MUSTER_REGISTER_BAD_SETTINGS'
  /** A file of services is unreadable or invalid. */
  | 'MUSTER_REGISTER_BAD_FILE'
  /** Another running agent uses the same host name. */
  | 'MUSTER_REGISTER_DUPLICATE_AGENT'
  /** No agent on this machine has the instance, or no agent is reachable. */
  | 'MUSTER_REGISTER_NO_AGENT'
  /** A request to the container engine failed. */
  | 'MUSTER_REGISTER_ENGINE'

export class RegisterError extends CodedError<RegisterErrorCode> {
  override readonly name = 'RegisterError'
}
