/**
 * Tests `muster` with etcdctl's arguments, for users who set `alias etcdctl=muster`. Each command line is run with etcdctl and with muster,
 * and the output and exit status are compared. Each program gets its own server of the same kind: either etcd 3.4 or a muster member.
 */

import { describe, expect, test } from 'vitest'
import { printable } from '../../src/platform/printable.ts'
import { sized } from '../support/search.ts'
import { etcdctlVersion, startEtcdLike } from './etcd-servers.ts'
import {
  AUTH_COMMANDS,
  CLUSTER_COMMANDS,
  type Command,
  KEY_COMMANDS,
  MEMBER_COMMANDS,
  USER_COMMANDS,
  WATCH_COMMANDS,
  WORD_COMMANDS,
} from './etcdctl-commands.ts'
import { MUSTER, run, type Server } from './etcdctl-run.ts'
import { startSetup } from './setups.ts'

/** Some 120 command lines a list, each with two processes to start. */
const LIST_MS_MAX = 900_000

const LISTS: Readonly<Record<string, readonly Command[]>> = {
  keys: KEY_COMMANDS,
  'watches and the cluster': [...WATCH_COMMANDS, ...CLUSTER_COMMANDS],
  'users and roles': [...USER_COMMANDS, ...AUTH_COMMANDS],
}

// Skipped where Debian's etcd-client and etcd-server 3.4 are not installed.
describe.skipIf(etcdctlVersion() === undefined)('the muster CLI as a replacement for etcdctl', () => {
  describe.each(sized(['muster'], ['etcd', 'muster']))('against %s', (kind) => {
    test.each(Object.keys(LISTS))(
      'matches etcdctl\'s output and exit status for the command list "%s"',
      async (list) => {
        await compare(await startOne(kind), await startOne(kind), LISTS[list] ?? [])
      },
      LIST_MS_MAX,
    )
  })

  test(
    'matches etcdctl for flag syntax, output formats and usage errors',
    async () => {
      await compare(await startOne('etcd'), await startOne('etcd'), WORD_COMMANDS)
    },
    LIST_MS_MAX,
  )

  test(
    'matches etcdctl for watch, cluster and member commands on a three-member cluster',
    async () => {
      // Members take no other until they have been connected for some seconds, which the first lists last.
      const commands = [...WATCH_COMMANDS, ...CLUSTER_COMMANDS, ...MEMBER_COMMANDS]
      await compare(await startSetup('three'), await startSetup('three'), commands)
    },
    LIST_MS_MAX,
  )

  test('matches etcdctl over TLS, with the CA set by an environment variable', async () => {
    await compare(await startSetup('tls'), await startSetup('tls'), CLUSTER_COMMANDS)
  })
})

/** etcdctl takes every 500 for a lost leader. muster shows why a change of the members has to wait (COMPATIBILITY.md). */
const NO_REASON =
  '\nclient: etcd cluster is unavailable or misconfigured; error #0: client: etcd member http://HOST has no leader'
const REASON =
  'muster: with --wait 2m this command waits for that by itself\n' +
  'the member at http://HOST (ID) was added and has not started: start it, or remove it (MUSTER_MEMBERS_UNSETTLED)'

async function compare(theirs: Server, ours: Server, commands: readonly Command[]): Promise<void> {
  for (const command of commands) {
    // Only with muster can users change their own password (COMPATIBILITY.md).
    if (command.args.includes('--version') || command.args.join(' ') === '-u ann:annpw user passwd ann') continue
    // muster replaces no password by `user add`, and leaves guests their keys only on request (COMPATIBILITY.md).
    if (command.args.join(' ') === 'user add ann:other') continue
    const own = command.args.join(' ') === 'auth enable' ? { args: [...command.args, '--keep-guest-access'] } : command
    const [expected, found] = await Promise.all([run(theirs, command), run(ours, own, MUSTER)])
    const wanted = command.args[0] === 'member' ? comparable(expected).replace(NO_REASON, REASON) : comparable(expected)
    expect.soft(comparable(found), command.args.join(' ')).toBe(wanted)
  }
}

async function startOne(kind: string): Promise<Server> {
  if (kind === 'muster') return startSetup('one')
  const shape = { urls: [''], caFile: undefined, certificate: undefined, cluster: undefined }
  return { urls: await startEtcdLike(shape), caFile: undefined }
}

/**
 * Help is each program's own, and muster adds hints on lines of their own. It does not send a change to a second server
 * when the first may have made it, and says so. In messages it shows control characters escaped. Its curl commands are quoted for a shell, and
 * hide passwords.
 */
function comparable(said: string): string {
  const [stdout = '', rest = ''] = said.split('--- stderr\n')
  const wrong = /^Incorrect Usage.*$/m.exec(stdout)?.[0]
  const shown = wrong ?? (/^(Usage: muster|NAME:)/m.test(stdout) ? 'help' : stdout)
  const stderr = rest.replace(
    /\n(muster: hint: |stty: |; error #|muster: the change may have)[^\n]*(?=\n|--- ended)/g,
    '',
  )
  return `${shown}--- stderr\n${stderr.split('\n').map(unquotedCurl).map(printable).join('\n')}`
}

function unquotedCurl(line: string): string {
  if (!line.startsWith('cURL Command: ')) return line
  return line.replace(/['"\\]/g, '').replace(/password:[^,}]*/, 'password:')
}
