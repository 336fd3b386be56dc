/** Tests upstream name servers that have no route: each query fails immediately, and the server keeps running. */
import { spawnSync } from 'node:child_process'
import { expect, test } from 'vitest'
import { NODE } from '../../support/child.ts'

/** A network of the test's own, in which not even loopback is up: nothing can leave it. */
const ALONE = ['--map-root-user', '--net']
const hasNamespaces = spawnSync('unshare', [...ALONE, 'true']).status === 0

const source = (path: string): string => JSON.stringify(new URL(path, import.meta.url).href)

/** Prints what becomes of questions to each server. An error that nobody hears ends it with status 1. */
const SCRIPT = `
import { Forwarder } from ${source('../../../src/agents/dns/forward.ts')}
import { HostResolver } from ${source('../../../src/agents/dns/hosts.ts')}
import { parseQuestion } from ${source('../../../src/agents/dns/question.ts')}
import { encode } from 'dns-packet'
const question = parseQuestion(encode({ type: 'query', id: 7, questions: [{ type: 'A', name: 'other.test' }] }))
for (const server of JSON.parse(process.argv[1])) {
  const forwarder = new Forwarder([server])
  console.log(await forwarder.forward(question, false), await forwarder.forward(question, true))
  console.log(await new HostResolver([server]).lookUp('other.test', 4))
}`

test.skipIf(!hasNamespaces)(
  'a query to an unroutable upstream fails without crashing the server (skipped without unshare)',
  () => {
    const servers = ['192.0.2.1', '2001:db8::1', '127.0.0.1'].map((host) => ({ host, port: 53 }))
    const { status, stdout, stderr } = spawnSync(
      'unshare',
      [...ALONE, NODE, '--input-type=module', '--eval', SCRIPT, JSON.stringify(servers)],
      { encoding: 'utf8', timeout: 15_000 },
    )
    expect(status, stderr).toBe(0)
    expect(stdout).toBe('undefined undefined\nundefined\n'.repeat(servers.length))
  },
)
