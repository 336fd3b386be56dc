/**
 * Hints for the commands on keys.
 *
 * Owns: which errors of the keys API are mistakes with a cure. A key that is missing or already exists is an ordinary answer for `get`
 * and `mk`, which scripts ask for on purpose, so those get none.
 */

/** What to do about an error of the keys API. @param message As etcdctl prints it: the code comes first. */
export function adviceOnKeyError(command: string, message: string): string | undefined {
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
