/**
 * Finds the programs that have outlived their agent. That happens if the guard is killed too, or the program belongs to another user.
 *
 * Each agent keeps a file with its program's pid, and removes it when the program has exited. This needs no /proc.
 */
import { once } from 'node:events'
import { rmSync, writeFileSync } from 'node:fs'
import { mkdir, readdir, rm, stat } from 'node:fs/promises'
import { createServer } from 'node:net'
import { uptime } from 'node:os'
import { join } from 'node:path'
import process from 'node:process'
import type { HostPort } from '../../catalog/names.ts'
import { pause } from '../../platform/backoff.ts'
import { exists, listProcesses } from '../../platform/process-table.ts'
import { readTextFile } from '../../platform/text-file.ts'
import { requirePrivateFolder } from '../register/control.ts'

const RECORD_NAME = /^program-(\d+)\.json$/
const POLL_INTERVAL_MS = 250

interface ProgramRecord {
  readonly pid: number
  readonly command: string
  readonly port: number | undefined
}

export class Orphans {
  readonly #folder: string
  readonly #command: string
  readonly #address: HostPort | undefined
  #isUsable = false

  /** @param folder This user's folder for agents. @param address Where our program will listen. */
  constructor(folder: string, [command = '']: readonly string[], address?: HostPort) {
    this.#folder = folder
    this.#command = command
    this.#address = address
  }

  /** Implements `ProgramOptions.onPid`. A program must run even if the folder is read-only or full. */
  readonly record = (pid: number | undefined): void => {
    const path = join(this.#folder, `program-${process.pid}.json`)
    const record = { pid, command: this.#command, port: this.#address?.port }
    try {
      if (pid === undefined) rmSync(path)
      else if (this.#isUsable) writeFileSync(path, JSON.stringify(record), { mode: 0o600 })
    } catch {
      // The next start then finds only that the port is in use.
    }
  }

  /** Call this before the program starts. It names each orphan, and waits while one of them holds our address. */
  async report(warn: (text: string) => void, signal: AbortSignal): Promise<void> {
    for (const { pid, command, port } of await this.#read().catch(() => [])) {
      const address = this.#address?.port === port ? this.#address : undefined
      const holdsAddress = async (): Promise<boolean> =>
        address !== undefined && pidsOf(pid).length > 0 && isInUse(address)
      const cure = `stop it with "kill ${pidsOf(pid).join(' ')}"${(await holdsAddress()) ? `. Until then port ${port} is not listed` : ''}`
      warn(`"${command}" has outlived an earlier muster, and still runs: ${cure}`)
      while (!signal.aborted && (await holdsAddress())) await pause(POLL_INTERVAL_MS, signal)
    }
  }

  async #read(): Promise<readonly ProgramRecord[]> {
    await mkdir(this.#folder, { recursive: true, mode: 0o700 })
    await requirePrivateFolder(this.#folder)
    this.#isUsable = true
    const records: ProgramRecord[] = []
    for (const name of await readdir(this.#folder)) {
      const agentPid = RECORD_NAME.exec(name)?.[1]
      if (agentPid === undefined || exists(Number(agentPid))) continue
      const path = join(this.#folder, name)
      const record = await readRecord(path).catch(() => undefined)
      if (record === undefined) await rm(path, { force: true })
      else records.push(record)
    }
    return records
  }
}

/** Returns undefined if the program has exited. A pid from before the last boot means nothing. */
async function readRecord(path: string): Promise<ProgramRecord | undefined> {
  const record = JSON.parse(readTextFile(path)) as ProgramRecord
  return (await stat(path)).mtimeMs > Date.now() - uptime() * 1000 && pidsOf(record.pid).length > 0 ? record : undefined
}

/** A program and its process group, as arguments for `kill`. */
function pidsOf(pid: number): readonly (number | string)[] {
  const found = listProcesses()?.filter((one) => one.state !== 'Z' && [one.pid, one.parent, one.group].includes(pid))
  return found?.map((one) => one.pid) ?? (exists(-pid) ? [`-- -${pid}`] : [pid].filter(exists))
}

/** Whether a process of this machine listens at a TCP address. A connection would also find a port that Docker only forwards. */
export async function isInUse({ host, port }: HostPort): Promise<boolean> {
  const server = createServer((socket) => socket.destroy()).listen(port, host)
  const [error] = await once(server, 'listening').catch((failure: NodeJS.ErrnoException) => [failure])
  server.close()
  return error?.code === 'EADDRINUSE'
}
