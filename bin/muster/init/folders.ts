/**
 * The folders that `muster init` writes.
 *
 * Owns: their files and modes. There are two CAs. Clients trust one, which signs only servers. Members trust the other, which signs only
 * members, so nothing that a client has opens a peer port. A certificate shares its file with its key, so one rename renews both.
 */

import { randomUUID, X509Certificate } from 'node:crypto'
import { existsSync } from 'node:fs'
import { mkdir } from 'node:fs/promises'
import { join } from 'node:path'
import { hashOf, newToken } from '../../../src/auth/token-text.ts'
import { connectionText } from '../../../src/client/connection-file.ts'
import { replaceFile } from '../../../src/platform/replace-file.ts'
import { readTextFile } from '../../../src/platform/text-file.ts'
import { FOLDER_FILE, FOLDER_KEY } from '../../../src/server/config/config-file.ts'
import { issue, type Pair } from '../../../src/server/tls/issue.ts'
import { ADMIN, clientUrlOf, listening, peerUrlOf, type Seat } from './seats.ts'

export const CONNECTION_FILE = 'connection.json'
const RECORD_FILE = 'cluster.json'
const DAY_MS = 86_400_000
const CA_DAYS = 3650
/** For machines whose clocks are behind. */
const BACKDATED_MS = 3_600_000
const Mode = { folder: 0o700, secret: 0o600, public: 0o644 } as const

/** What the administrator's folder remembers. */
interface ClusterRecord {
  readonly clusterToken: string
  readonly rootTokenHash: string
  readonly seats: readonly Seat[]
}

export class Folders {
  readonly #directory: string
  readonly #cas: { readonly client: Pair; readonly peer: Pair }
  #record: ClusterRecord

  private constructor(directory: string, record: ClusterRecord, client: Pair, peer: Pair) {
    this.#directory = directory
    this.#record = record
    this.#cas = { client, peer }
  }

  /** Writes the administrator's folder. @throws RangeError if any folder of this cluster is there already. */
  static async found(directory: string, seats: readonly Seat[]): Promise<Folders> {
    const admin = join(directory, ADMIN)
    const taken = [admin, ...seats.map(({ name }) => join(directory, name))].find((path) => existsSync(path))
    if (taken !== undefined)
      throw new RangeError(
        `${taken} exists, and is left as it is: use --add or --renew, or another --dir for another cluster`,
      )
    await mkdir(directory, { recursive: true, mode: Mode.folder })
    // Of two that run at once, one fails here.
    await makeFolder(admin)
    const clusterToken = randomUUID()
    const newCa = async (file: string, name: string): Promise<Pair> => {
      const life = { fromMs: Date.now() - BACKDATED_MS, toMs: Date.now() + CA_DAYS * DAY_MS }
      const ca = await issue({
        curve: 'P-256',
        subject: ['commonName', `${name} ${clusterToken.slice(0, 8)}`],
        ...life,
      })
      await replaceFile(join(admin, `${file}-key.pem`), ca.key, { mode: Mode.secret })
      await replaceFile(join(admin, `${file}.pem`), ca.cert, { mode: Mode.public })
      return ca
    }
    const [client, peer] = [await newCa('ca', 'muster CA'), await newCa('peer-ca', 'muster peer CA')]
    const token = newToken()
    const connection = connectionText({ endpoints: seats.map(clientUrlOf), ca: client.cert, token })
    await replaceFile(join(admin, CONNECTION_FILE), connection, { mode: Mode.secret })
    const folders = new Folders(directory, { clusterToken, rootTokenHash: hashOf(token), seats }, client, peer)
    await folders.remember(seats)
    return folders
  }

  /** @throws RangeError */
  static open(directory: string): Folders {
    const read = (file: string): string => readTextFile(join(directory, ADMIN, file))
    const pair = (file: string): Pair => ({ cert: read(`${file}.pem`), key: read(`${file}-key.pem`) })
    try {
      return new Folders(directory, JSON.parse(read(RECORD_FILE)), pair('ca'), pair('peer-ca'))
    } catch (error) {
      throw new RangeError(
        `${directory} is not a folder of muster init: name the right one with --dir (${(error as Error).message})`,
      )
    }
  }

  get seats(): readonly Seat[] {
    return this.#record.seats
  }

  /** Of a member, or of the administrator. */
  pathOf(name: string): string {
    return join(this.#directory, name)
  }

  remember(seats: readonly Seat[]): Promise<void> {
    this.#record = { ...this.#record, seats }
    return replaceFile(join(this.pathOf(ADMIN), RECORD_FILE), `${JSON.stringify(this.#record, undefined, 2)}\n`, {
      mode: Mode.secret,
    })
  }

  /** @param cluster `NAME=PEER_URL` of every member. */
  async writeMember(seat: Seat, days: number, cluster: readonly string[], state: 'new' | 'existing'): Promise<void> {
    const folder = this.pathOf(seat.name)
    await makeFolder(folder)
    await this.writeCertificates(seat, days)
    await replaceFile(join(folder, 'peer-ca.pem'), this.#cas.peer.cert, { mode: Mode.public })
    const options = {
      name: seat.name,
      'listen-client-urls': clientUrlOf(listening(seat)),
      'advertise-client-urls': clientUrlOf(seat),
      'listen-peer-urls': peerUrlOf(listening(seat)),
      'initial-advertise-peer-urls': peerUrlOf(seat),
      'initial-cluster': cluster.join(','),
      'initial-cluster-state': state,
      'initial-cluster-token': this.#record.clusterToken,
      'initial-root-token-hash': this.#record.rootTokenHash,
      'require-login': true,
      'hold-mass-expiry': true,
      'cert-file': 'server.pem',
      'key-file': 'server.pem',
      'peer-cert-file': 'peer.pem',
      'peer-key-file': 'peer.pem',
      'peer-trusted-ca-file': 'peer-ca.pem',
      'peer-client-cert-auth': true,
    }
    const lines = [
      '# Start this member with: musterd --config-file THIS-FOLDER',
      '# Every option of musterd may stand here. Paths are relative to this folder.',
      ...Object.entries({ [FOLDER_KEY]: true, ...options }).map(([flag, value]) => `${flag}: ${JSON.stringify(value)}`),
    ]
    await replaceFile(join(folder, FOLDER_FILE), `${lines.join('\n')}\n`, { mode: Mode.public })
  }

  /** With new keys. The folder may have been moved to its machine. @returns when they expire. */
  async writeCertificates({ name, host }: Seat, days: number): Promise<Date> {
    const folder = this.pathOf(name)
    if (!existsSync(folder)) await makeFolder(folder)
    const { client, peer } = this.#cas
    const caEndMs = Math.min(...[client, peer].map(({ cert }) => new X509Certificate(cert).validToDate.getTime()))
    if (caEndMs <= Date.now()) throw new RangeError('the CAs have expired: docs/tls.md says how to replace them')
    // No longer than the CAs, so the warning of a member covers those too.
    const life = { fromMs: Date.now() - BACKDATED_MS, toMs: Math.min(caEndMs, Date.now() + days * DAY_MS) }
    const common = { curve: 'P-256', subject: ['commonName', name], ...life } as const
    // Loopback is for health checks, and for ports that a container publishes.
    const hosts = [...new Set([host, 'localhost', '127.0.0.1'])]
    const pairs = {
      'server.pem': await issue({ ...common, leaf: { purposes: ['server'], hosts } }, client),
      'peer.pem': await issue({ ...common, leaf: { purposes: ['server', 'client'], hosts: [host] } }, peer),
    }
    for (const [file, { cert, key }] of Object.entries(pairs))
      await replaceFile(join(folder, file), cert + key, { mode: Mode.secret })
    return new Date(life.toMs)
  }
}

async function makeFolder(path: string): Promise<void> {
  await mkdir(path, { mode: Mode.folder })
  // It holds keys, and is often made inside a repository.
  await replaceFile(join(path, '.gitignore'), '*\n')
}
