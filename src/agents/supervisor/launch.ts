/** Decides what a program inherits: the terminal, systemd's sockets, and ignored signals. docs/signals.md has the rules. */
import type { SpawnOptions } from 'node:child_process'
import process from 'node:process'
import { listProcesses } from '../../platform/process-table.ts'
import { SHELL, type SignalScope } from '../../platform/process-tree.ts'
import { launcherShell } from '../../platform/shell-command.ts'
import { IS_ON_TERMINAL } from '../../platform/terminal.ts'
import { readTextFile } from '../../platform/text-file.ts'

/** The first descriptor of socket activation, as in sd_listen_fds(3). */
const FIRST_SOCKET = 3
const SCRIPT_BYTES_MAX = 64 * 1024

export interface Launch {
  readonly argv: readonly string[]
  readonly options: SpawnOptions & { readonly detached: boolean }
  /** The scope for signals other than the stop signal. */
  readonly notifyScope: SignalScope
}

/** The listening sockets that systemd has passed to this process. */
export function activationSockets(): readonly number[] {
  const { LISTEN_PID, LISTEN_FDS } = process.env
  return Array.from(
    { length: LISTEN_PID === String(process.pid) ? Number(LISTEN_FDS) : 0 },
    (_, at) => FIRST_SOCKET + at,
  )
}

export function planLaunch(argv: readonly string[], env: NodeJS.ProcessEnv, scope: SignalScope): Launch {
  const { LISTEN_FDS, LISTEN_FDNAMES } = process.env
  const sockets = activationSockets()
  // Node.js can start a new process group only with a new session, which has no terminal.
  const detached = !IS_ON_TERMINAL
  // Without a process table, a reload reaches the server only through the group. The script has to ignore it.
  const isBlind = scope === 'auto' && detached && listProcesses() === undefined && isPlainScript(argv[0] ?? '')
  // Only the new process knows its pid, and can make a signal stay ignored.
  const setUp = [sockets.length > 0 && 'export LISTEN_PID=$$', isBlind && "trap '' HUP USR1 USR2"].filter(Boolean)
  return {
    argv: setUp.length === 0 ? argv : [...launcherShell([...setUp, 'exec "$@"'].join('; ')), ...argv],
    options: {
      detached,
      stdio: ['inherit', 'inherit', 'inherit', ...sockets],
      env: sockets.length === 0 ? env : { ...env, LISTEN_FDS, LISTEN_FDNAMES },
    },
    notifyScope: isBlind ? 'all' : scope,
  }
}

/** Whether a file is a shell script that stays a shell and handles no signal. */
function isPlainScript(path: string): boolean {
  try {
    const text = readTextFile(path, SCRIPT_BYTES_MAX)
    return SHELL.test(/^#! *(?:\S*env +)?(.*)/.exec(text)?.[1] ?? '') && !/\b(exec|trap)\b/.test(text)
  } catch {
    return false
  }
}
