/**
 * Normalizes the settings before they are parsed: handles the obsolete etcd flags of `obsolete.ts`, and clamps limits that are outside
 * muster's bounds.
 */

import { translateAddresses } from './legacy-addresses.ts'
import { OBSOLETE_FLAGS } from './obsolete.ts'
import { OPTIONS } from './options.ts'
import { LoadError, type OptionSetting } from './settings.ts'
import { parseSwitch } from './switch.ts'

/**
 * etcd limits that are clamped instead of rejected. A value that is too large is lowered, and users get an error if they reach the lower
 * limit. A value that is too small is raised, since etcd itself ignores it in the v2 API.
 */
const CLAMPED_OPTIONS = [OPTIONS.maxRequestBytes, OPTIONS.quotaBackendBytes]

/** etcd uses the default if these flags are empty, as happens in scripts with an unset variable. */
const UNSET_IF_EMPTY = ['cors', 'listen-metrics-urls', 'log-level']

/** Leaves only muster's own options in `settings`. Returns the warnings. Throws a LoadError if continuing would do harm. */
export function normalizeSettings(settings: Map<string, OptionSetting>): readonly string[] {
  const warnings: string[] = []
  for (const { flag, handling, note, harmlessValues } of OBSOLETE_FLAGS) {
    const setting = settings.get(flag)
    if (setting === undefined) continue
    if (handling === 'refused' && setting.text !== '' && !harmlessValues.includes(setting.text)) {
      throw new LoadError(1, `${setting.source} cannot be honoured: ${note}`)
    }
    if (handling === 'renamed') {
      warnings.push(`${setting.source} is obsolete: use --${note}`)
      if (!settings.has(note)) settings.set(note, setting)
    } else if (handling === 'translated') warnings.push(`${setting.source} is obsolete: it is taken as ${note}`)
    else if (handling !== 'file') warnings.push(`${setting.source} is ignored: ${note}`)
    if (handling !== 'translated') settings.delete(flag)
  }
  for (const flag of UNSET_IF_EMPTY) if (settings.get(flag)?.text === '') settings.delete(flag)
  if (settings.get('initial-cluster')?.text === '' && (settings.has('discovery') || settings.has('discovery-srv'))) {
    settings.delete('initial-cluster')
  }
  translateAddresses(settings)
  translateCaFile(settings, '')
  translateCaFile(settings, 'peer-')
  translateDebug(settings)
  return [...warnings, ...clampLimits(settings)]
}

/** Before etcd 2.1, setting the CA file alone made client certificates mandatory. */
function translateCaFile(settings: Map<string, OptionSetting>, prefix: '' | 'peer-'): void {
  const setting = settings.get(`${prefix}ca-file`)
  if (setting === undefined) return
  settings.delete(`${prefix}ca-file`)
  if (setting.text === '') return
  if (!settings.has(`${prefix}trusted-ca-file`)) settings.set(`${prefix}trusted-ca-file`, setting)
  settings.set(`${prefix}client-cert-auth`, { ...setting, text: 'true' })
}

function translateDebug(settings: Map<string, OptionSetting>): void {
  const setting = settings.get('debug')
  settings.delete('debug')
  if (setting !== undefined && parseSwitch(setting.text) === true && !settings.has('log-level')) {
    settings.set('log-level', { ...setting, text: 'debug' })
  }
}

function clampLimits(settings: Map<string, OptionSetting>): readonly string[] {
  return CLAMPED_OPTIONS.flatMap(({ flag, min, max, unit }) => {
    const setting = settings.get(flag)
    if (setting === undefined || !/^[0-9]+$/.test(setting.text)) return []
    const requested = Number(setting.text)
    const clamped = Math.min(Math.max(requested, min), max)
    if (clamped === requested) return []
    settings.set(flag, { ...setting, text: `${clamped}` })
    const why = clamped === max ? 'the most there can be' : 'the least that clients of the v2 API may send'
    return [`${setting.source} is ${setting.text}, and is taken as ${clamped} ${unit}, ${why}`]
  })
}
