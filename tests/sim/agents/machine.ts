/**
 * Simulates the operating system for an agent: connections, programs, files, signals and a log. Everything above this layer is the real
 * command.
 */
import assert from 'node:assert'
import childProcess from 'node:child_process'
import fs from 'node:fs'
import { registerHooks, syncBuiltinESMExports } from 'node:module'
import os from 'node:os'
import { current, takeOverTime } from './scheduler.ts'
import { SimWire } from './wire.ts'

const nothing = (): void => {}

async function stageFile({ dest }, text) {
  const { files } = current()
  return {
    path: dest,
    isUnchanged: files.get(dest) === text,
    replace: async () => void files.set(dest, text),
    discard: async () => {},
  }
}

/** The `pid` of a simulated program is the program itself. */
function ProcessTree(program) {
  return program
}

function Orphans() {
  return { report: nothing }
}

const readFile = (path): string => current().files.get(path) ?? ''

/** The cache belongs to the machine, and outlives its agents. */
function createStateCache({ cacheDir }, ...id) {
  if (cacheDir === undefined) return undefined
  const { cache } = current()
  const name = JSON.stringify(id.slice(0, 2))
  return {
    get: (key) => cache.get(name + key),
    set: (key, value) => void cache.set(name + key, value),
    logFallbackOnce: () => Object.assign(current(), { hasUsedCache: true }),
    addEndpoint: nothing,
    [Symbol.asyncDispose]: nothing,
  }
}

function withLog(_flags, run) {
  const own = current()
  const say = (_fields, message): void => own.say(`${message}\n`)
  return run({ debug: nothing, info: say, warn: say, error: say })
}

/** The exports that are replaced, by the end of their module's path. */
const STAND_INS = {
  'undici-transport.ts': { UndiciTransport: SimWire },
  'node-http-transport.ts': { NodeHttpTransport: SimWire },
  'platform/process-tree.ts': { ProcessTree },
  'platform/process-table.ts': { listProcesses: () => [] },
  'platform/process-guard.ts': {
    startGuard: () => ({ watch: nothing, alsoReceived: async () => false, stop: nothing }),
  },
  'platform/terminal.ts': { IS_ON_TERMINAL: false },
  'platform/text-file.ts': { readTextFile: readFile, readBytes: readFile },
  'supervisor/orphans.ts': { Orphans, isInUse: nothing },
  'supervisor/systemd-unit.ts': { unitWillSignalAll: () => false },
  'checks/tcp-check.ts': {
    checkTcp: async () => ({
      status: current().isHealthy() ? 'passing' : 'critical',
      reason: 'simulated',
      output: 'simulated',
    }),
  },
  'render/stage.ts': { stageFile },
  'cli/log.ts': { withLog },
  'cli/cache-flag.ts': { createStateCache },
  'services/agent-status-interfaces.ts': { openStatusInterfaces: nothing },
  'programs/small-heap.ts': { keepHeapSmall: nothing },
}

/** Call it before the commands are loaded. */
export function takeOverMachine(): void {
  takeOverTime()
  const simulated = (owner, name, standIn): void => {
    const real = owner[name]
    owner[name] = (...args) => (current() === undefined ? real.apply(owner, args) : standIn(...args))
  }
  simulated(childProcess, 'spawn', (_command, _args, { env }) => current().spawn(env))
  simulated(fs, 'readdirSync', () => ['app.toml'])
  simulated(fs, 'statSync', () => ({ isDirectory: () => false }))
  simulated(os, 'networkInterfaces', () => ({}))
  syncBuiltinESMExports()
  const output = { write: (text) => current().say(text) }
  const ownProcess = Object.create(process, {
    env: { value: {} },
    stdout: { value: output },
    stderr: { value: output },
    on: { value: (...args) => current().on(...args) },
    off: { value: (...args) => current().off(...args) },
    // It would end the whole search without a word.
    exit: { value: (status) => assert.fail(`${current().name} exits at once with ${status}`) },
    exitCode: { set: (exitCode) => Object.assign(current(), { exitCode }) },
  })
  Object.assign(globalThis, { STAND_INS, ownProcess })
  registerHooks({
    resolve(specifier, context, next) {
      if (specifier !== 'node:process' || !context.parentURL?.includes('.ts')) return next(specifier, context)
      return { url: 'data:text/javascript,export default ownProcess', shortCircuit: true }
    },
    load(url, context, next) {
      const end = Object.keys(STAND_INS).find((one) => url.endsWith(`/${one}`))
      if (end === undefined) return next(url, context)
      const names = Object.keys(STAND_INS[end])
      // The import fails if an export was renamed. Otherwise the real one would run unnoticed.
      const source = `import { ${names.map((name) => `${name} as real_${name}`)} } from "${url}?real"
        export * from "${url}?real"
        export const { ${names} } = STAND_INS['${end}']`
      return { format: 'module', source, shortCircuit: true }
    },
  })
}
