/** The name of a group on a command line. It becomes a directory that listings have to show. */
import { InvalidArgumentError } from 'commander'

export function groupName(text: string): string {
  if (/^[A-Za-z0-9][\w.-]{0,99}$/.test(text)) return text
  throw new InvalidArgumentError(
    'expected up to 100 letters, digits, dots, dashes and _, beginning with a letter or digit',
  )
}
