/**
 * The errors that keep a file or an environment from being updated, other than template errors. The codes are API, but the messages may
 * change.
 */
import { CodedError } from '../../platform/coded-error.ts'

export type RenderErrorCode =
  /** A template resource or settings file cannot be read, or is invalid. */
  | 'MUSTER_RENDER_CONFIG'
  /** A key that a template names is not in the store. */
  | 'MUSTER_RENDER_KEY_MISSING'
  /** A DNS lookup of the template failed. */
  | 'MUSTER_RENDER_LOOKUP'
  /** `check_cmd` failed. */
  | 'MUSTER_RENDER_CHECK'
  /** The file cannot be written. */
  | 'MUSTER_RENDER_WRITE'
  /** The program that reads the file could not be reloaded. */
  | 'MUSTER_RENDER_RELOAD'
  /** The keys cannot be converted into a valid process environment. */
  | 'MUSTER_RENDER_ENVIRONMENT'

export class RenderError extends CodedError<RenderErrorCode> {
  override readonly name = 'RenderError'
}

/** The line at which the TOML parser stopped, to append to the file name. Empty for other errors. */
export function lineSuffixOf(error: unknown): string {
  return error instanceof Error && 'line' in error ? `, line ${String(error.line)}` : ''
}
