/**
 * What systemd is told of this process: `Type=notify`, `STATUS=` and the watchdog.
 *
 * Owns: the datagrams, and that the watchdog hears of the event loop. Leaves to others: when which word is true. Source: sd_notify(3).
 */
import { spawn } from 'node:child_process'
import process from 'node:process'
import { type Libc, loadLibc } from './libc.ts'

const AF_UNIX = 1
const SOCK_DGRAM = 2
const SOCK_CLOEXEC = 0o2000000
const MSG_DONTWAIT = 0x40
const MSG_NOSIGNAL = 0x4000
/** Bytes of a path in an address, and of the family before it. */
const PATH_BYTES_MAX = 108
const FAMILY_BYTES = 2

/** Whoever started this process and waits for word of it. */
export interface ServiceManager {
  /** One or more assignments, such as `READY=1`, with line feeds between. Never fails: a service goes on without it. */
  tell(state: string): void
}

/** Undefined when nobody asked to be told. Begins to feed the watchdog, if there is one. */
export async function findServiceManager(environment: NodeJS.ProcessEnv): Promise<ServiceManager | undefined> {
  const address = environment['NOTIFY_SOCKET']
  if (address === undefined || !/^[/@]./.test(address)) return undefined
  const libc = await loadLibc()
  const tell = libc === undefined ? tellByProgram : tellBySocket(libc, address)
  const everyMs = watchdogMs(environment)
  if (everyMs !== undefined) setInterval(() => tell('WATCHDOG=1'), everyMs).unref()
  return { tell }
}

/** Half of the time after which the watchdog ends a silent process, as sd_watchdog_enabled(3) advises. */
function watchdogMs(environment: NodeJS.ProcessEnv): number | undefined {
  const limitUs = Number(environment['WATCHDOG_USEC'])
  const pid = environment['WATCHDOG_PID']
  if (!(limitUs > 0) || (pid !== undefined && Number(pid) !== process.pid)) return undefined
  return Math.max(1, Math.floor(limitUs / 2000))
}

function tellBySocket(libc: Libc, name: string): (state: string) => void {
  const socket = libc.socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0)
  const path = Buffer.from(name).subarray(0, PATH_BYTES_MAX)
  const address = Buffer.alloc(FAMILY_BYTES + path.length)
  new Uint16Array(address.buffer, address.byteOffset, 1)[0] = AF_UNIX
  path.copy(address, FAMILY_BYTES)
  // An abstract name, written with @, begins with a zero byte.
  if (name.startsWith('@')) address[FAMILY_BYTES] = 0
  return (state) => {
    const bytes = Buffer.from(state)
    libc.sendto(socket, bytes, BigInt(bytes.length), MSG_DONTWAIT | MSG_NOSIGNAL, address, address.length)
  }
}

/**
 * Without the C library systemd's own program speaks for us. systemd believes it where the unit says `NotifyAccess=all`, or when this
 * process is root's.
 */
function tellByProgram(state: string): void {
  try {
    const child = spawn('systemd-notify', [`--pid=${process.pid}`, ...state.split('\n')], { stdio: 'ignore' })
    child.on('error', () => {})
    child.unref()
  } catch {
    // Some failures are thrown and not emitted, such as a lack of memory.
  }
}
