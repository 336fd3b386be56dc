/**
 * Computes the keys of an instance for the selected layouts, and parses `--layout`. A layout is the set of keys that one kind of reader
 * expects.
 */
import { RegisterError } from '../errors.ts'
import type { ServiceInstance } from '../record.ts'
import type { Layout, LayoutKey, LayoutName, LayoutSettings } from './layout.ts'
import { backendsLayout, traefik1Layout, vulcandLayout } from './proxies.ts'
import { jsonLayout, registratorLayout } from './services.ts'
import { skydns2Layout, skydns2PlainLayout } from './skydns2.ts'

const LAYOUTS: Readonly<Record<LayoutName, Layout>> = {
  registrator: registratorLayout,
  json: jsonLayout,
  skydns2: skydns2Layout,
  'skydns2-plain': skydns2PlainLayout,
  backends: backendsLayout,
  vulcand: vulcandLayout,
  traefik1: traefik1Layout,
}

/** A key and the layout to which it belongs. */
export interface RegistrationKey extends LayoutKey {
  readonly layout: LayoutName
}

/** Returns the keys in write order. They are removed in reverse order. */
export function registrationKeysOf(
  instance: ServiceInstance,
  layouts: readonly LayoutName[],
  settings: LayoutSettings,
): readonly RegistrationKey[] {
  return layouts.flatMap((layout) => LAYOUTS[layout](instance, settings).map((key) => ({ ...key, layout })))
}

/** Parses a comma-separated list. @throws RegisterError `MUSTER_REGISTER_BAD_SETTINGS` for an unknown layout, or two with the same keys. */
export function parseLayouts(text: string): readonly LayoutName[] {
  const names = [...new Set(text.split(',').map((name) => name.trim()))]
  const unknown = names.find((name) => !Object.hasOwn(LAYOUTS, name))
  if (unknown !== undefined) {
    const known = Object.keys(LAYOUTS).join(', ')
    throw new RegisterError(
      'MUSTER_REGISTER_BAD_SETTINGS',
      `unknown layout "${unknown}": expected one or more of ${known}`,
    )
  }
  if (names.includes('registrator') && names.includes('json')) {
    throw new RegisterError(
      'MUSTER_REGISTER_BAD_SETTINGS',
      'layouts "registrator" and "json" write the same keys: choose one',
    )
  }
  return names as LayoutName[]
}
