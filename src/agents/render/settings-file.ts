/**
 * Reads confd's own settings from `confd.toml` and its three environment variables. The CLI decides how they combine with its flags.
 */

import { parseSeconds } from '../../platform/duration.ts'
import { readTextFile } from '../../platform/text-file.ts'
import { parseToml } from '../../platform/toml-text.ts'
import { DURATION_MS_MAX } from '../feeds/duration.ts'
import { describeReadError } from './directory.ts'
import { RenderError } from './errors.ts'
import { configError, TomlFields } from './fields.ts'

/** The longest polling interval, in seconds. */
export const INTERVAL_S_MAX = DURATION_MS_MAX / 1_000

/** A field is undefined if the file does not set it. */
export type ConfdSettings = Readonly<ReturnType<typeof readConfdSettings>>

/** Reads the file. A missing file counts as empty. @throws RenderError for any other problem. */
export function readConfdSettings(file: string, env: Readonly<Record<string, string | undefined>>) {
  let table: Readonly<Record<string, unknown>> = {}
  const isMissing = (error: unknown): boolean => error instanceof Error && 'code' in error && error.code === 'ENOENT'
  try {
    table = parseToml(readTextFile(file))
  } catch (error) {
    if (!isMissing(error)) throw new RenderError('MUSTER_RENDER_CONFIG', describeReadError(file, error), error)
  }
  const fields = new TomlFields(file, table)
  /** As in confd 0.16, an environment variable applies only if nothing else sets the field. */
  const orVariable = (field: string): string | undefined =>
    fields.text(field) ?? (env[`CONFD_${field.toUpperCase()}`] || undefined)
  const given = fields.raw('interval')
  const interval = (typeof given === 'string' && parseSeconds(given)) || given
  if (interval !== undefined && typeof interval !== 'number') throw configError(file, 'interval is not a number')
  if (interval !== undefined && !(Number.isInteger(interval) && interval >= 1 && interval <= INTERVAL_S_MAX))
    throw configError(file, `interval is ${interval}: expected a whole number of seconds from 1 to ${INTERVAL_S_MAX}`)
  for (const ignored of ['basic_auth', 'secret_keyring']) fields.raw(ignored)
  const settings = {
    backend: fields.text('backend'),
    confdir: fields.text('confdir'),
    /** Seconds. */
    interval,
    nodes: fields.textList('nodes'),
    noop: fields.boolean('noop'),
    prefix: fields.text('prefix'),
    scheme: fields.text('scheme'),
    srvDomain: fields.text('srv_domain'),
    srvRecord: fields.text('srv_record'),
    syncOnly: fields.boolean('sync-only'),
    watch: fields.boolean('watch'),
    logLevel: fields.text('log-level'),
    username: fields.text('username'),
    password: fields.text('password'),
    clientCaKeys: orVariable('client_cakeys'),
    clientCert: orVariable('client_cert'),
    clientKey: orVariable('client_key'),
    clientInsecure: fields.boolean('client_insecure'),
  }
  return { ...settings, unknown: fields.unknownFields() }
}
