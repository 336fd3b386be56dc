/**
 * Finds the client URL of the member that was started with this environment, for a command on the same machine or in the same container.
 *
 * Only the listen option is read, so that a health check works even if the other options were given as flags.
 */
import { type EnvironmentVariables, readEnvironment } from './environment.ts'
import { OPTIONS } from './options.ts'
import { parseEndpoints } from './urls.ts'

const LOOPBACK_BY_HOST: Readonly<Record<string, string>> = {
  '0.0.0.0': '127.0.0.1',
  '::': '[::1]',
  localhost: '127.0.0.1',
}

/**
 * Returns the first client listen URL, with a wildcard address replaced by loopback. Throws a RangeError on a bad value. @param urls
 * Overrides the environment variable.
 */
export function ownClientUrl(env: EnvironmentVariables, urls?: string): string {
  const { flag, defaultValue } = OPTIONS.listenClientUrls
  const text = urls ?? readEnvironment(env).settings.get(flag)?.text ?? defaultValue
  const [first] = parseEndpoints(text)
  if (first === undefined) throw new RangeError(`no URL in "${text}"`)
  const host = LOOPBACK_BY_HOST[first.host] ?? (first.host.includes(':') ? `[${first.host}]` : first.host)
  return `${first.protocol}://${host}:${first.port}`
}
