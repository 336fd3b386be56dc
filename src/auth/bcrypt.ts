/**
 * Verifies bcrypt password hashes that were imported with an etcd data directory.
 *
 * Each comparison takes about 100 ms, so it runs in a worker thread. New passwords are hashed by `password.ts` instead.
 */
import { createRequire } from 'node:module'
import { Worker } from 'node:worker_threads'

/** The source is inline, because a separate file would have a different name after the build. */
const WORKER_SOURCE = `
const { parentPort, workerData } = require('node:worker_threads')
parentPort.postMessage(require(workerData.library).compareSync(workerData.password, workerData.hash))`

/** Matches hashes as etcd writes them. Anything else is too expensive or is not a bcrypt hash. */
const BCRYPT_HASH = /^\$2[aby]\$(?:0[4-9]|1[0-2])\$[./A-Za-z0-9]{53}$/

export function isBcrypt(hash: string): boolean {
  return BCRYPT_HASH.test(hash)
}

/** @param done Called once. It also receives false if the comparison failed to run. */
export function checkBcrypt(password: Buffer, hash: string, done: (matches: boolean) => void): void {
  const library = createRequire(import.meta.url).resolve('bcryptjs')
  const workerData = { library, password: password.toString('utf8'), hash }
  const worker = new Worker(WORKER_SOURCE, { eval: true, workerData })
  let isMatch = false
  worker.once('message', (matches: unknown) => {
    isMatch = matches === true
  })
  // A worker that fails also emits `exit`.
  worker.on('error', () => {})
  worker.once('exit', () => done(isMatch))
  worker.unref()
}
