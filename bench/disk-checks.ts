/**
 * `node bench/disk-checks.ts [keys]`: what it costs that a member checks its disk. The bounds: 3 % of a write, 10 % of a restart.
 *
 * Prints processor time, all threads, the least of some rounds, since neighbours only ever add to it: of synced writes with and without checksums, count and mark; and
 * of the checks of a start, beside what a whole start takes until clients are served.
 */
import { join } from 'node:path'
import process from 'node:process'
import { Level } from 'level'
import { Database } from '../src/disk/database.ts'
import { checkFiles } from '../src/disk/leveldb/verify.ts'
import { seal, unseal } from '../src/disk/row-checksum.ts'
import { bootstrap } from '../src/replica/bootstrap.ts'
import { initialRows } from '../src/replica/raft-rows.ts'
import { currentGenerationRow, FIRST_GENERATION, type Row } from '../src/store/rows.ts'
import { cpuMicros } from './cpu.ts'
import { Workspace } from './workspace.ts'

const ROUNDS = 7
const TURNS = 1500
const keys = Number(process.argv[2] ?? 100_000)
const workspace = new Workspace()
const scratch = workspace.folder('checks')
/** Of a member that nobody else has to find. */
const URL = 'http://127.0.0.1:0'

async function cpuMs(work: () => Promise<unknown> | unknown): Promise<number> {
  const before = process.cpuUsage()
  await work()
  const { user, system } = process.cpuUsage(before)
  return (user + system) / 1000
}

function rowsOf(turn: number, count: number, bytes: number): Row[] {
  return Array.from({ length: count }, (_, at) => ({
    type: 'put',
    key: Buffer.from(`x/services/web/instance-${(turn * count + at) % 10_000}`),
    value: Buffer.alloc(bytes, turn),
  }))
}

/** What a synced write of so many rows costs more than the same rows in a plain LevelDB, microseconds. */
async function costOfWrite(count: number, bytes: number, turns: number): Promise<void> {
  const disk = await Database.open(join(scratch, `checked-${count}-${bytes}`))
  const plain = new Level<Buffer, Buffer>(join(scratch, `plain-${count}-${bytes}`), {
    keyEncoding: 'buffer',
    valueEncoding: 'buffer',
  })
  await plain.open()
  const checked: number[] = []
  const bare: number[] = []
  for (let round = 0; round < ROUNDS; round += 1) {
    const pieces = Array.from({ length: turns }, (_, turn) => rowsOf(turn, count, bytes))
    const withChecks = async (): Promise<void> => {
      for (const rows of pieces) await disk.write(rows, true)
    }
    const without = async (): Promise<void> => {
      for (const rows of pieces) {
        const batch = plain.batch()
        for (const row of rows) if (row.type === 'put') batch.put(row.key, row.value)
        await batch.write({ sync: true })
      }
    }
    if (round % 2 === 0) bare.push(await cpuMs(without))
    checked.push(await cpuMs(withChecks))
    if (round % 2 === 1) bare.push(await cpuMs(without))
  }
  await disk.close()
  await plain.close()
  const [more, less] = [checked, bare].map((all) => (Math.min(...all) * 1000) / turns) as [number, number]
  const name = `a synced write of ${count} rows with ${bytes} bytes`
  console.log(
    `${name.padEnd(50)} ${less.toFixed(1)} us, with checks ${more.toFixed(1)} us: ${(more - less).toFixed(1)} us more`,
  )
}

/** A lone member's data after many writes, as if the log had been trimmed just now. */
async function writeMember(directory: string): Promise<void> {
  const { raft, store } = bootstrap([{ name: 'm', peerUrls: [URL] }], 'm', 'bench', {})
  const disk = await Database.open(directory)
  for (let at = 0; at < keys; at += 1) {
    const path = `/bench/dir${at % 100}/key${at}`
    const value = `${Math.random()}${Math.random()}${Math.random()}${Math.random()}${Math.random()}`
    store.apply(
      { index: store.appliedIndex + 1, term: 1, stampMs: at },
      { kind: 'set', path, value, dir: false, ttl: undefined, refresh: false },
    )
    if (at % 1000 === 999) await disk.write(store.drainRows(), false)
  }
  const { appliedIndex: index } = store
  const state = {
    ...raft,
    hardState: { term: 1, vote: undefined, commitIndex: index },
    logStart: { ...raft.logStart, index, term: 1, stampMs: keys },
  }
  await disk.write([...initialRows(state), ...store.drainRows(), currentGenerationRow(FIRST_GENERATION)], true)
  await disk.close()
}

/** Processor time of a `musterd` from its start until it serves, milliseconds. */
async function startProcess(directory: string): Promise<number> {
  const words = ['bin/musterd.ts', '--name=m', `--data-dir=${directory}`, `--initial-cluster=m=${URL}`]
  const urls = ['listen-peer-urls', 'initial-advertise-peer-urls', 'listen-client-urls', 'advertise-client-urls']
  const child = workspace.spawn(process.execPath, [...words, ...urls.map((name) => `--${name}=${URL}`)], {
    output: 'capture',
  })
  const exited = new Promise((done) => child.once('exit', done))
  for await (const text of child.stdout ?? []) if (String(text).includes('musterd is ready')) break
  const cpu = cpuMicros([child.pid ?? 0]) / 1000
  child.kill('SIGKILL')
  await exited
  return cpu
}

async function costOfStart(): Promise<void> {
  const directory = join(scratch, 'member')
  await writeMember(directory)
  // The first start moves the journal into tables.
  await startProcess(directory)
  const starts: number[] = []
  const files: number[] = []
  const rows: number[] = []
  const sealed = Array.from({ length: keys }, (_, at) => {
    const key = Buffer.from(`n0000/bench/dir${at % 100}/key${at}`)
    return [key, seal(key, Buffer.alloc(100, at))] as const
  })
  for (let round = 0; round < ROUNDS; round += 1) {
    files.push(await cpuMs(() => checkFiles({ directory, folder: 'db' }, false)))
    rows.push(await cpuMs(() => sealed.every(([key, value]) => unseal(key, value) !== undefined)))
    starts.push(await startProcess(directory))
  }
  const [start, ofFiles, ofRows] = [Math.min(...starts), Math.min(...files), Math.min(...rows)]
  const share = ((ofFiles + ofRows) / (start - ofFiles - ofRows)) * 100
  console.log(
    `a start with ${keys} keys: ${start.toFixed(0)} ms, of which files ${ofFiles.toFixed(0)} ms, rows ${ofRows.toFixed(0)} ms: ${share.toFixed(1)} % more`,
  )
}

await costOfWrite(1, 300, TURNS)
await costOfWrite(64, 300, TURNS / 3)
await costOfWrite(2, 1_000_000, 30)
await costOfStart()
process.exit(0)
