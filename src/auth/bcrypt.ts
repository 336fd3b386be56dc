/**
 * Passwords that an etcd hashed, whose data was taken over.
 *
 * Owns: comparing one in a thread of its own, for a hash takes a tenth of a second of somebody's time. A password that is set here is
 * hashed by `password.ts`, so these get fewer.
 */
import { createRequire } from 'node:module'
import { Worker } from 'node:worker_threads'

/** As text: a file of its own would have another name once it is built. */
const COMPARE = `
const { parentPort, workerData } = require('node:worker_threads')
parentPort.postMessage(require(workerData.library).compareSync(workerData.password, workerData.hash))`

/** As etcd writes them. Others cost too much, or are none. */
const KEPT = /^\$2[aby]\$(?:0[4-9]|1[0-2])\$[./A-Za-z0-9]{53}$/

export function isBcrypt(hash: string): boolean {
  return KEPT.test(hash)
}

/** @param done Called once; with false too when it could not be compared. */
export function checkBcrypt(password: Buffer, hash: string, done: (right: boolean) => void): void {
  const library = createRequire(import.meta.url).resolve('bcryptjs')
  const workerData = { library, password: password.toString('utf8'), hash }
  const worker = new Worker(COMPARE, { eval: true, workerData })
  let isRight = false
  worker.once('message', (right: unknown) => {
    isRight = right === true
  })
  // A thread that fails ends too.
  worker.on('error', () => {})
  worker.once('exit', () => done(isRight))
  worker.unref()
}
