/**
 * The flags that specify where services are stored, for `muster discover` and `muster ambassador`.
 */
import { type Command, Option } from 'commander'
import type { LookOptions, ReadableLayout } from '../../../src/catalog/instance-list.ts'

export interface LookupFlags {
  readonly layout?: ReadableLayout
  readonly prefix?: string
  readonly domain?: string
}

export function addLookupOptions(command: Command): Command {
  return command
    .addOption(
      new Option('--layout <NAME>', 'how services are stored (default: registrator, which also reads json)').choices([
        'registrator',
        'json',
        'skydns2',
        'skydns2-plain',
      ] satisfies ReadableLayout[]),
    )
    .option('--prefix <PATH>', 'directory of the services (default: /services)')
    .option('--domain <DOMAIN>', 'domain for skydns2 (default: skydns.local)')
}

/** Converts the flags to lookup options. */
export function lookupOptionsOf({ layout, prefix, domain }: LookupFlags): LookOptions {
  return {
    ...(layout === undefined ? {} : { layout }),
    ...(prefix === undefined ? {} : { prefix }),
    ...(domain === undefined ? {} : { domain }),
  }
}
