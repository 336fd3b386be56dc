/** The option `--signal-scope`, which every command that runs a program has. */
import { Option } from 'commander'
import { SIGNAL_SCOPES, type SignalScope } from '../../../src/platform/process-tree.ts'

export interface ScopeFlags {
  readonly signalScope: SignalScope
}

export function scopeOption(): Option {
  return new Option(
    '--signal-scope <SCOPE>',
    'who gets signals: the server behind any start script, only COMMAND, or all its processes',
  )
    .choices(SIGNAL_SCOPES)
    .default('auto')
}
