/**
 * Runs a load generator in a separate process and parses its result. Uses wrk with the scripts in wrk/ if it is installed, and otherwise
 * load-worker.ts or replay-worker.ts.
 */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import process from 'node:process'
import { isInstalled } from './contenders.ts'
import type { LoadRunResult, LoadSpec, ReplayLoadResult, ReplaySpec } from './load-spec.ts'
import type { Workspace } from './workspace.ts'

/** wrk accepts only whole seconds. */
const WRK_SECONDS_MIN = 1

/** The name of the load generator used on this machine, for the report. */
export function generatorName(): string {
  return isInstalled('wrk') ? 'wrk' : 'undici'
}

/**
 * Runs a load against one member and waits until it finishes.
 *
 * @throws Error if the generator exits without a result.
 */
export async function runLoad(workspace: Workspace, spec: LoadSpec): Promise<LoadRunResult> {
  const useWrk = spec.operationsMax === undefined && isInstalled('wrk')
  const [file, args] = useWrk ? ['wrk', wrkArguments(spec)] : [process.execPath, workerArguments(spec)]
  return runGenerator(workspace, file, args)
}

/** Runs a load of prepared requests. Each group gets an equal share of the connections, and its requests are sent in sequence. */
export function runReplay(
  workspace: Workspace,
  spec: ReplaySpec,
  groups: readonly (readonly string[])[],
): Promise<ReplayLoadResult> {
  const folder = workspace.createFolder('requests')
  const files = groups.map((requests, at) => {
    const file = join(folder, String(at))
    writeFileSync(file, requests.join('\0'))
    return file
  })
  if (isInstalled('wrk')) {
    const seconds = spec.seconds + Math.max(0, spec.fromMs - Date.now()) / 1000
    const flags = wrkFlags({ ...spec, seconds }, 'replay.lua', files.length)
    return runGenerator(workspace, 'wrk', [...flags, String(spec.fromMs), ...files])
  }
  const worker = join(import.meta.dirname, 'replay-worker.ts')
  return runGenerator(workspace, process.execPath, [worker, JSON.stringify(spec), ...files])
}

async function runGenerator<Result>(workspace: Workspace, file: string, args: readonly string[]): Promise<Result> {
  const child = workspace.spawn(file, args, { output: 'capture' })
  let text = ''
  child.stdout?.setEncoding('utf8').on('data', (chunk: string) => {
    text += chunk
  })
  await new Promise<void>((resolve, reject) => child.once('error', reject).once('close', () => resolve()))
  const line = text.split('\n').findLast((one) => one.startsWith('{'))
  if (line === undefined) throw new Error(`the load generator gave no result: ${text.slice(-500)}`)
  return JSON.parse(line) as Result
}

function wrkArguments(spec: LoadSpec): readonly string[] {
  const { method, keys, valueBytes, query, authorization = '', form = '', closes } = spec
  const scriptArgs = [method, keys, valueBytes, query, authorization, form, closes ? 'close' : ''].map(String)
  return [...wrkFlags(spec, 'keys.lua', 1), ...scriptArgs]
}

function wrkFlags(spec: LoadSpec | ReplaySpec, scriptName: string, threads: number): readonly string[] {
  const seconds = Math.max(WRK_SECONDS_MIN, Math.round(spec.seconds))
  const script = join(import.meta.dirname, 'wrk', scriptName)
  return [`-t${threads}`, `-c${spec.connections}`, `-d${seconds}s`, '--timeout', '10s', '-s', script, spec.url, '--']
}

function workerArguments(spec: LoadSpec): readonly string[] {
  return [join(import.meta.dirname, 'load-worker.ts'), JSON.stringify(spec)]
}
