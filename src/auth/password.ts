/**
 * Hashes and verifies passwords with scrypt, in the thread pool.
 *
 * A stored hash includes its parameters, so later releases can change them and still verify old hashes. Concurrency is limited in
 * `fair-queue.ts`, and results are cached in `logins.ts`.
 */
import { randomBytes, scrypt, timingSafeEqual } from 'node:crypto'
import { checkBcrypt, isBcrypt } from './bcrypt.ts'

/** Cost of scrypt: memory is 128 * r * 2^ln bytes, and time grows with all three. */
interface Cost {
  readonly ln: number
  readonly r: number
  readonly p: number
}

/** The cost of new hashes: 32 MiB, and about the time of bcrypt at cost 11. */
const COST: Cost = { ln: 15, r: 8, p: 1 }
const SALT_BYTES = 16
const KEY_BYTES = 32
/** The most memory that the parameters of a stored hash may require. */
const MEMORY_BYTES_MAX = 256 * 1024 * 1024
const SCRYPT_HASH = /^\$scrypt\$ln=(\d{1,2}),r=(\d{1,2}),p=(\d{1,2})\$([A-Za-z0-9+/]{2,128})\$([A-Za-z0-9+/]{2,128})$/

/** A hash that no password matches. Unknown users are checked against it, so that they take as long as a wrong password. */
export const DUMMY_HASH = format(COST, randomBytes(SALT_BYTES), Buffer.alloc(KEY_BYTES))

/** Hashes a password with a new salt. @param done Receives `$scrypt$ln=15,r=8,p=1$SALT$KEY`, or an error. */
export function hashPassword(password: Buffer, done: (error: Error | null, hash: string) => void): void {
  const salt = randomBytes(SALT_BYTES)
  derive(password, salt, KEY_BYTES, COST, (error, key) => done(error, error === null ? format(COST, salt, key) : ''))
}

/** Checks a password in constant time. @param done Also receives false if the hash is malformed or cannot be computed. */
export function checkPassword(password: Buffer, hash: string, done: (matches: boolean) => void): void {
  if (isBcrypt(hash)) {
    checkBcrypt(password, hash, done)
    return
  }
  const [, ln, r, p, salt, key] = SCRYPT_HASH.exec(hash) ?? []
  if (salt === undefined || key === undefined) {
    done(false)
    return
  }
  const expected = Buffer.from(key, 'base64')
  derive(
    password,
    Buffer.from(salt, 'base64'),
    expected.length,
    { ln: Number(ln), r: Number(r), p: Number(p) },
    (error, derived) => {
      done(error === null && timingSafeEqual(derived, expected))
    },
  )
}

function derive(
  password: Buffer,
  salt: Buffer,
  length: number,
  { ln, r, p }: Cost,
  done: (error: Error | null, key: Buffer) => void,
): void {
  try {
    scrypt(password, salt, length, { N: 2 ** ln, r, p, maxmem: MEMORY_BYTES_MAX }, done)
  } catch (error) {
    done(error instanceof Error ? error : new Error(String(error)), Buffer.alloc(0))
  }
}

function format({ ln, r, p }: Cost, salt: Buffer, key: Buffer): string {
  return `$scrypt$ln=${ln},r=${r},p=${p}$${unpadded(salt)}$${unpadded(key)}`
}

function unpadded(bytes: Buffer): string {
  return bytes.toString('base64').replaceAll('=', '')
}
