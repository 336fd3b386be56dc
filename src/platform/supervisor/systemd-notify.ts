/**
 * Sends sd_notify(3) messages to systemd: readiness (`Type=notify`), `STATUS=` and the watchdog.
 *
 * The watchdog is fed from the event loop, so it detects a blocked loop.
 */
import { spawn } from 'node:child_process'
import process from 'node:process'
import { type Libc, loadLibc } from './libc.ts'

const AF_UNIX = 1
const SOCK_DGRAM = 2
const SOCK_CLOEXEC = 0o2000000
const MSG_DONTWAIT = 0x40
const MSG_NOSIGNAL = 0x4000
/** The sizes of the path and of the family field in a Unix socket address. */
const PATH_BYTES_MAX = 108
const FAMILY_BYTES = 2

/** The service manager that started this process and waits for its notifications. */
export interface ServiceManager {
  /** Sends one or more assignments, such as `READY=1`, separated by line feeds. Never fails, since a service can run without them. */
  notify(state: string): void
}

/** Returns undefined if no service manager expects notifications. Starts feeding the watchdog, if there is one. */
export async function findServiceManager(environment: NodeJS.ProcessEnv): Promise<ServiceManager | undefined> {
  const address = environment['NOTIFY_SOCKET']
  if (address === undefined || !/^[/@]./.test(address)) return undefined
  const libc = await loadLibc()
  const notify = libc === undefined ? notifyByProgram : socketNotifier(libc, address)
  const intervalMs = watchdogMs(environment)
  if (intervalMs !== undefined) setInterval(() => notify('WATCHDOG=1'), intervalMs).unref()
  return { notify }
}

/** Half of the time after which the watchdog ends a silent process, as sd_watchdog_enabled(3) advises. */
function watchdogMs(environment: NodeJS.ProcessEnv): number | undefined {
  const limitUs = Number(environment['WATCHDOG_USEC'])
  const pid = environment['WATCHDOG_PID']
  if (!(limitUs > 0) || (pid !== undefined && Number(pid) !== process.pid)) return undefined
  return Math.max(1, Math.floor(limitUs / 2000))
}

function socketNotifier(libc: Libc, name: string): (state: string) => void {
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
 * The fallback without the C library, which runs `systemd-notify`. systemd accepts its messages if the unit has `NotifyAccess=all`, or if
 * this process runs as root.
 */
function notifyByProgram(state: string): void {
  try {
    const child = spawn('systemd-notify', [`--pid=${process.pid}`, ...state.split('\n')], { stdio: 'ignore' })
    child.on('error', () => {})
    child.unref()
  } catch {
    // Some failures are thrown and not emitted, such as a lack of memory.
  }
}
