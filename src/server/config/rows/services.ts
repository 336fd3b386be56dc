/** Options for the service instances that are registered below /services. */
import { optionGroup } from '../option.ts'

export const SERVICE_ROWS = optionGroup('Services', {
  holdMassExpiry: {
    flag: 'hold-mass-expiry',
    kind: 'switch',
    placeholder: 'BOOL',
    defaultValue: 'false',
    help: 'When all instances of a service stop renewing, keep them listed as unconfirmed until one of its instances renews or registers again. A service with a single instance is kept only if most other instances have stopped renewing too. The leader decides, so set it on every member.',
  },
  holdMassExpiryMs: {
    flag: 'hold-mass-expiry-for',
    kind: 'integer',
    placeholder: 'MS',
    unit: 'milliseconds',
    defaultValue: '900000',
    min: 1_000,
    max: 86_400_000,
    help: 'How long --hold-mass-expiry keeps an instance beyond its TTL, such as 15m. Too low: nobody has time to react. Too high: instances that really died get traffic for longer.',
  },
})
