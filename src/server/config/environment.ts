/**
 * Reads options from environment variables: `MUSTER_SOME_FLAG`, or `ETCD_SOME_FLAG` if the former is not set.
 *
 * Empty variables count as not set. Unknown variables with these prefixes cause a warning.
 */
import { OBSOLETE_FLAGS } from './obsolete.ts'
import { environmentVariableOf } from './option.ts'
import { OPTION_ROWS } from './options.ts'

/** The variable that sets one flag, and its value. */
export interface VariableSetting {
  readonly variable: string
  readonly text: string
}

/** The settings are keyed by flag, in the order of the option tables. */
export interface EnvironmentSettings {
  readonly settings: ReadonlyMap<string, VariableSetting>
  readonly warnings: readonly string[]
}

export type EnvironmentVariables = Readonly<Record<string, string | undefined>>

const PREFIXES = ['MUSTER_', 'ETCD_'] as const
/** Variables of the `muster` CLI and of etcd clients. They cause no warning, since those programs may share an environment with a member. */
const CLIENT_VARIABLES =
  /^(MUSTER_(ENDPOINTS|CONNECTION|USERNAME|PASSWORD_FILE|TOKEN|TOKEN_FILE|CACERT|CERT|KEY|RUNTIME_DIR|(LOCK|ELECT|SERVICE)\w*)|ETCD_(MACHINES|HOST|WATCH_\w+))$/
/** The variables that Kubernetes sets in a pod for each Service of its namespace. The group is the Service's name. */
const SERVICE_LINK = /^(\w+?)_(?:SERVICE_HOST|SERVICE_PORT\w*|PORT|PORT_\d+_\w+)$/

export function readEnvironment(env: EnvironmentVariables): EnvironmentSettings {
  const settings = new Map<string, VariableSetting>()
  const known = new Set<string>()
  const quoted: string[] = []
  for (const flag of [...OPTION_ROWS.map(([, option]) => option.flag), ...OBSOLETE_FLAGS.map((row) => row.flag)]) {
    for (const prefix of PREFIXES) {
      const variable = environmentVariableOf(flag, prefix)
      known.add(variable)
      const text = env[variable]
      if (text === undefined || text === '' || settings.has(flag)) continue
      settings.set(flag, { variable, text })
      if (/^\s*(["']).*\1\s*$/s.test(text)) quoted.push(variable)
    }
  }
  const warnings = quoted.map((variable) => {
    return `${variable} begins and ends with a quote, which counts as part of it: docker's --env-file keeps quotes, so remove them`
  })
  return { settings, warnings: [...warnings, ...unknownVariables(env, known)] }
}

/** A mistaken `MUSTER_PORT=2379` still gets its warning, since it comes without the Service's host. */
function isServiceLink(name: string, env: EnvironmentVariables): boolean {
  const [, service] = SERVICE_LINK.exec(name) ?? []
  return service !== undefined && `${service}_SERVICE_HOST` in env
}

/** The warnings omit the values, since an unknown variable may hold a secret. */
function unknownVariables(env: EnvironmentVariables, known: ReadonlySet<string>): readonly string[] {
  return Object.keys(env)
    .filter((name) => PREFIXES.some((prefix) => name.startsWith(prefix)) && !known.has(name) && env[name] !== '')
    .filter((name) => !CLIENT_VARIABLES.test(name) && !isServiceLink(name, env))
    .sort()
    .map((name) => `unrecognized environment variable ${name}`)
}
