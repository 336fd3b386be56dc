/**
 * The programs that register through Consul's client libraries. They all behave the same way:
 *
 * - The arguments are the agent's URL, the file of a CA, a token or '', the service's name, its port, and the name of a peer service.
 * - A program registers once, with the id `SERVICE-PORT`, and with a `DeregisterCriticalServiceAfter` of one minute.
 * - It follows the passing instances of the peer service with blocking queries, and prints them as `peers [HOST:PORT …]`.
 * - SIGUSR2 makes it unhealthy, or healthy again. SIGTERM makes it deregister and exit.
 */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { NODE, ROOT } from '../support/child.ts'
import { buildGo } from '../support/go.ts'
import { isInstalled } from '../support/installed.ts'
import { goModuleVersion, outputOf } from './programs.ts'
import type { RegisteringClientName } from './results.ts'

/** Debian's packages are installed for Debian's Python. */
const PYTHON = '/usr/bin/python3'
const pythonVersion = outputOf(PYTHON, ['-c', 'import consul; print(consul.__version__)'])

export const hasRegistrants = isInstalled('go') && pythonVersion !== undefined

export function clientVersions(): Record<RegisteringClientName, string> {
  return {
    'consul/api': goModuleVersion('github.com/hashicorp/consul/api'),
    'go-kit': goModuleVersion('github.com/go-kit/kit'),
    'consul (npm)': JSON.parse(readFileSync(join(ROOT, 'node_modules/consul/package.json'), 'utf8')).version,
    'python-consul2': pythonVersion,
  }
}

/** Returns the command of each program, by its name. */
export async function buildRegistrants(): Promise<Record<string, readonly string[]>> {
  const go = join(await buildGo('tests/clients/go'), 'clients')
  return {
    'go-kit': [go, 'register-go-kit'],
    'consul/api with a TTL': [go, 'register-ttl'],
    'consul/api with gRPC': [go, 'register-grpc'],
    'consul (npm)': [NODE, join(import.meta.dirname, 'node_consul.ts')],
    'python-consul2': [PYTHON, join(import.meta.dirname, 'python_consul.py')],
  }
}
