/** Writes messages to standard error, through the log's queue if there is one. A direct write to a full pipe would block the process. */
import process from 'node:process'

let queue: ((text: string) => void) | undefined

export function writeStderr(text: string): void {
  if (queue === undefined) process.stderr.write(text)
  else queue(text)
}

/** @param write The write function of a log on standard error, or undefined to return to direct writes. */
export function setStderrQueue(write: typeof queue): void {
  queue = write
}
