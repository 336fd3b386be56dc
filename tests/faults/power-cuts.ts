/**
 * Checks that a member restarts without an alarm after a power cut at any moment, and has every write that it acknowledged.
 *
 * Sets up ext4 in an image file, runs the writers, records their acknowledgements, and simulates the power cuts. A cut shuts the file
 * system down without a flush, so all unsynced data is lost. `power-cuts.sh` starts this program and cleans up afterwards.
 */

import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { createHash } from 'node:crypto'
import { mkdir, readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { KeysClient } from '../support/keys-client.ts'
import { MemberProcess, type MemberSpec, planMembers } from '../support/member-process.ts'
import { SEED } from '../support/search.ts'

const CUTS = Number(process.env['POWER_CUTS'] ?? 10)
const WRITERS = 8
const KEYS_PER_WRITER = 40
/** Between two cuts. On average they fill a segment, and make three checkpoints. */
const WRITES_MAX = 1_500
/** In the second, a file may come back with its length and with what its blocks held before. */
const MOUNT_OPTIONS = ['data=ordered', 'data=writeback,nodelalloc,commit=1', 'data=journal,nodelalloc']

/**
 * Node.js has no `ioctl`. This one is EXT4_IOC_SHUTDOWN with EXT4_GOING_FLAGS_NOLOGFLUSH, and goes to a loop device only.
 * The member is killed just before, since a sync that the shutdown overtakes may still report success.
 */
const CUT = `
  my ($folder, $pid, $seconds) = @ARGV;
  open(my $disk, '<', $folder) or die "$folder: $!";
  my $device = (stat $disk)[0];
  die "$folder is no mount of a loop device" if ($device >> 8 & 0xfff) != 7 or $device == (stat "$folder/..")[0];
  select(undef, undef, undef, $seconds);
  my $flags = pack('L', 2);
  kill('KILL', $pid) or die "the member has ended by itself";
  ioctl($disk, 0x8004587d, $flags) or die "no shutdown: $!";`

const run = promisify(execFile)
const [, , folder] = process.argv
assert(folder !== undefined, 'power-cuts.sh starts this')
const image = join(folder, 'disk.img')
const mounted = join(folder, 'disk')
const [spec] = await planMembers(['m'], mounted, ['--snapshot-count', '256'])
const member = new MemberProcess(spec as MemberSpec)

/** What each key may hold: what was acknowledged last, and what was asked for after it. Undefined: it is not there. */
const allowed = new Map<string, (string | undefined)[]>()
let acknowledged = 0
let highestIndex = 0
/** The first value that was acknowledged since the last cut. */
let past: { readonly key: string; readonly value: string; readonly index: number } | undefined

/** Bytes that follow from the seed and `name` alone. */
function noise(name: string, length: number): Buffer {
  return createHash('shake256', { outputLength: length }).update(`${SEED} ${name}`).digest()
}

function below(bound: number, name: string): number {
  return noise(name, 4).readUInt32BE() % bound
}

/** Undefined: a delete. */
function valueFor(name: string): string | undefined {
  const kind = below(100, `kind ${name}`)
  if (kind < 10) return undefined
  const bytesMax = kind < 70 ? 150 : kind < 95 ? 6_000 : 150_000
  return noise(name, 8 + below(bytesMax, `size ${name}`)).toString('base64url')
}

/** Writes to keys of its own, one after the other, until the member is gone. */
async function write(client: KeysClient, cut: number, writer: number, heard: () => void): Promise<void> {
  for (let count = 0; ; count += 1) {
    const name = `${cut} ${writer} ${count}`
    const key = `/${writer}-${below(KEYS_PER_WRITER, `key ${name}`)}`
    const value = valueFor(name)
    const [before] = allowed.get(key) ?? []
    if (value === undefined && before === undefined) continue
    allowed.set(key, [before, value])
    const asking = value === undefined ? client.delete(member.url, key) : client.put(member.url, key, { value })
    const answer = await asking.catch(() => undefined)
    if (answer === undefined) return
    assert(answer.status < 300, `a write of ${key} was answered with ${JSON.stringify(answer.body)}`)
    allowed.set(key, [value])
    acknowledged += 1
    highestIndex = Math.max(highestIndex, answer.etcdIndex)
    if (value !== undefined) past ??= { key, value, index: answer.etcdIndex }
    heard()
  }
}

async function mount(name: string): Promise<void> {
  // Such a loop device goes with its mount.
  await run('mount', ['-o', `loop,${MOUNT_OPTIONS[below(MOUNT_OPTIONS.length, `mount ${name}`)]}`, image, mounted])
}

async function cutPower(afterMs: number, name: string): Promise<void> {
  await run('perl', ['-e', CUT, mounted, String(member.child.pid), String(afterMs / 1000)])
  await member.child.exited
  assert.doesNotMatch(member.child.stdout + member.child.stderr, /damaged/)
  await run('umount', [mounted])
  await mount(name)
}

async function writeUntilCut(client: KeysClient, cut: number): Promise<void> {
  const goal = acknowledged + 1 + below(WRITES_MAX, `writes ${cut}`)
  const due = Promise.withResolvers<void>()
  const heard = (): void => void (acknowledged >= goal && due.resolve())
  const writing = Promise.all(Array.from({ length: WRITERS }, (_, writer) => write(client, cut, writer, heard)))
  await Promise.race([due.promise, writing])
  assert(acknowledged >= goal, 'the member stopped answering before the cut')
  await Promise.all([cutPower(below(20, `delay ${cut}`), `${cut}`), writing])
}

async function check(client: KeysClient): Promise<void> {
  const { body, etcdIndex } = await client.get(member.url, '/', { quorum: true })
  assert(etcdIndex >= highestIndex, `index ${highestIndex} was acknowledged, and the member stands at ${etcdIndex}`)
  const found = new Map(body?.node?.nodes?.map(({ key, value }) => [key, value]))
  for (const [key, values] of allowed) {
    assert(values.includes(found.get(key)), `${key} does not hold what was acknowledged`)
    allowed.set(key, [found.get(key)])
  }
  if (past !== undefined) {
    const event = await client.get(member.url, past.key, { wait: true, waitIndex: past.index })
    assert(event.body?.node?.value === past.value, `the event at index ${past.index} is lost`)
    past = undefined
  }
  const { alarms } = (await client.json(member.url, '/muster/v1/status')) as { readonly alarms: readonly object[] }
  assert.deepEqual(alarms, [])
  assert.doesNotMatch(member.child.stdout + member.child.stderr, /damaged/)
}

console.log(`TEST_SEED=${SEED} POWER_CUTS=${CUTS}`)
await mkdir(mounted)
await run('mkfs.ext4', ['-q', image, '2G'])
await mount('first')
try {
  for (let cut = 1; cut <= CUTS + 1; cut += 1) {
    const client = new KeysClient()
    const beganMs = performance.now()
    await member.start()
    const startMs = performance.now() - beganMs
    await check(client)
    if (cut <= CUTS) await writeUntilCut(client, cut)
    await client.close()
    if (cut > CUTS) break
    console.log(`cut ${cut}: ${acknowledged} writes were acknowledged so far`)
    if (cut % 4 !== 0) continue
    // One more in the second half of a start, where it reads and mends its files.
    member.spawn()
    await cutPower((startMs * (50 + below(50, `start ${cut}`))) / 100, `start ${cut}`)
  }
} catch (error) {
  console.error(`TEST_SEED=${SEED} has failed. The member said:\n${member.output.split('\n').slice(-30).join('\n')}`)
  throw error
} finally {
  await member.kill()
}
const segments = (await readdir(join(member.spec.dataDir, 'db', 'store', 'wal'))).filter((name) =>
  name.endsWith('.wal'),
)
console.log(`no write of ${acknowledged} was lost in ${CUTS} cuts; the log has reached ${segments.sort().at(-1)}`)
