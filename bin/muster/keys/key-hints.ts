/**
 * Hints for errors of the keys API that the user can fix.
 *
 * A missing key in `get` and an existing key in `mk` get no hint, because scripts test for those results on purpose.
 */

/** Returns the hint for an error of the keys API. @param message The error as etcdctl prints it, beginning with the code. */
export function hintForKeyError(command: string, message: string): string | undefined {
  switch (/^\d+(?=: )/.exec(message)?.[0]) {
    case '100':
      return command === 'update' ? 'update needs a key that exists: muster set creates one' : undefined
    case '102':
      if (command === 'rm') return 'that is a directory: add -r to remove it with everything in it'
      if (command === 'setdir') return 'the directory already exists: muster updatedir changes its TTL'
      return 'that is a directory, which cannot hold a value: write a key below it, or remove it with muster rm -r'
    case '104':
      return 'a part of that path is a key, not a directory: remove that key, or choose another path'
    case '107':
      return 'the root cannot be changed or removed: name a key or directory below it'
    case '108':
      return 'muster rm -r removes a directory with everything in it'
    default:
      return undefined
  }
}
