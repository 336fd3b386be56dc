/**
 * What keeps a file or an environment from following the store, beside broken templates.
 *
 * Owns: the error and its codes, which are API. The wording may change.
 */
import { CodedError } from '../../platform/coded-error.ts'

export type RenderErrorCode =
  /** A template resource or settings file cannot be read, or says something that makes no sense. */
  | 'MUSTER_RENDER_CONFIG'
  /** A key that a template names is not in the store. */
  | 'MUSTER_RENDER_KEY_MISSING'
  /** A name server did not answer a look-up of the template. */
  | 'MUSTER_RENDER_LOOKUP'
  /** `check_cmd` said no. */
  | 'MUSTER_RENDER_CHECK'
  /** The file cannot be written. */
  | 'MUSTER_RENDER_WRITE'
  /** Whoever reads the file could not be told. */
  | 'MUSTER_RENDER_RELOAD'
  /** The keys make no environment that a process can have. */
  | 'MUSTER_RENDER_ENVIRONMENT'

export class RenderError extends CodedError<RenderErrorCode> {
  override readonly name = 'RenderError'
}

/** Where a parser of TOML stopped, to go behind the name of the file. Empty for other errors. */
export function lineOf(error: unknown): string {
  return error instanceof Error && 'line' in error ? `, line ${String(error.line)}` : ''
}
