/**
 * Validates the name of a rollout group: a set of program instances that get a configuration change one after another. The name becomes a
 * directory, so it must not begin with `_`, which would hide it in listings.
 */
import { InvalidArgumentError } from 'commander'

const GROUP_NAME = /^[A-Za-z0-9][\w.-]{0,99}$/

export function parseGroupName(text: string): string {
  if (GROUP_NAME.test(text)) return text
  throw new InvalidArgumentError(
    'expected up to 100 letters, digits, dots, dashes and _, beginning with a letter or digit',
  )
}

/** Returns the rollout group that `muster service add` grants the service access to. */
export function groupOfService(name: string): string {
  const group = serviceUsername(name)
  if (GROUP_NAME.test(group)) return group
  throw new Error(`"${name}" cannot be the name of a rollout group: give one with --group`)
}

/** Returns the name of a service's user and of its rollout group. Neither may contain a slash. */
export function serviceUsername(name: string): string {
  return name.replaceAll('/', '.')
}

/** Ends each message that says that no copy was found. */
export const WHAT_IS_A_COPY = 'copies are started by muster run, or by muster render or muster env with --group'
