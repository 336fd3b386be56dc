/** Sentences on standard error, beside the log. A plain write to a full pipe would hang a process that has to go on, or to end. */
import process from 'node:process'

let queue: ((text: string) => void) | undefined

export function writeError(text: string): void {
  if (queue === undefined) process.stderr.write(text)
  else queue(text)
}

/** @param write That of a log on standard error. Undefined: plain writes again. */
export function queueErrors(write: typeof queue): void {
  queue = write
}
