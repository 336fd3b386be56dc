/** Options for the registrations below /services. */
import type { Option } from '../option.ts'

export const SERVICE_ROWS = {
  holdMassExpiry: {
    flag: 'hold-mass-expiry',
    kind: 'switch',
    group: 'Services',
    placeholder: 'BOOL',
    fallback: 'false',
    scope: 'member',
    help: 'When all instances of a service stop renewing, keep them listed as unconfirmed until it has a confirmed one again. The only instance of a service is kept if most of the fleet is silent too. The leader decides, so set it on every member.',
  },
  holdMassExpiryMs: {
    flag: 'hold-mass-expiry-for',
    kind: 'integer',
    group: 'Services',
    placeholder: 'MS',
    unit: 'milliseconds',
    fallback: '900000',
    min: 1_000,
    max: 86_400_000,
    scope: 'member',
    help: 'How long --hold-mass-expiry keeps an instance beyond its TTL, such as 15m. Too low: nobody has time to react. Too high: instances that really died get traffic for longer.',
  },
} as const satisfies Readonly<Record<string, Option>>
