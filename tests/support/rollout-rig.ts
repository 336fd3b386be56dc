/**
 * Runs real instances of one rollout group. Their program reports the value that it received, and exits if the value is `fatal`. Everything
 * stops when the test ends.
 */
import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect } from 'vitest'
import { readCohorts } from '../../src/agents/rollout/version-reader.ts'
import { statusesOf } from '../../src/rollout/status.ts'
import { type Child, NODE } from './child.ts'
import type { Cluster } from './cluster.ts'
import { MUSTER } from './commands.ts'
import { put, wanted } from './documents.ts'
import { patientClientOf } from './odd-server.ts'
import { scratchDir, startChild } from './scratch.ts'

const PROGRAM = 'echo "runs $_VALUE as $$"; [ "$_VALUE" != fatal ] || exit 3; exec sleep 600'

/** The group follows the directory of its own name. The value has a hidden name, which is the harder case. */
export async function startRolloutRig(cluster: Pick<Cluster, 'urls'>, group: string, tool = MUSTER) {
  const folder = await scratchDir()
  const prefix = `/${group}`
  const client = patientClientOf([...cluster.urls])
  const env = { MUSTER_ENDPOINTS: cluster.urls.join(), MUSTER_RUNTIME_DIR: join(folder, 'run') }
  const start = (...words: string[]): Child => startChild(NODE, [tool, ...words], { cwd: folder, env, group: true })
  const started = async (child: Child): Promise<Child> => {
    await child.untilOutput(/^runs /m)
    return child
  }
  const muster = async (...words: string[]): Promise<string> => {
    const child = start(...words)
    const { code } = await child.exited
    return `${child.stdout}${child.stderr}exit ${code}`
  }
  const inGroup = (name: string): string[] => ['--group', group, '--name', name, '--settle', '500ms', '--wait', '10ms']
  return {
    folder,
    client,
    start,
    muster,
    inGroup,
    set: (value: string) => put(client, wanted(`_value: ${value}`, 'yaml', prefix)),
    async apply(value: string, ...words: string[]): Promise<string> {
      await writeFile(join(folder, 'app.yaml'), `_value: ${value}`)
      // 1.3.0 prints values without being asked, and does not know the option.
      return muster('apply', 'app.yaml', '--prefix', prefix, ...(tool === MUSTER ? ['--values'] : []), ...words)
    },
    env: (name: string, ...words: string[]) =>
      started(start('env', prefix, ...inGroup(name), ...words, '--', 'sh', '-c', PROGRAM)),
    /** Its file is `NAME/out`: the value, then the instances, and the time on a second line. */
    async render(name: string, toml: string, ...words: string[]): Promise<Child> {
      for (const part of ['conf.d', 'templates']) await mkdir(join(folder, name, part), { recursive: true })
      const resource = `[template]\nsrc = "t"\ndest = "${name}/out"\nkeys = ["${prefix}", "/services${prefix}"]\nerror_on_missing_key = false\n`
      await writeFile(join(folder, name, 'conf.d/t.toml'), resource + toml)
      await writeFile(
        join(folder, name, 'templates/t'),
        `{{getv "${prefix}/_value"}} {{getvs "/services${prefix}/*"}} {{getvs "${prefix}/up/*"}}\n{{datetime}}`,
      )
      return started(
        start(
          'render',
          '--confdir',
          name,
          ...words,
          '--',
          'sh',
          '-c',
          `trap '' HUP; read _VALUE rest <${name}/out; ${PROGRAM}`,
        ),
      )
    },
    until: (status: object) =>
      expect
        .poll(async () => statusesOf(await readCohorts(client, group))[0], { timeout: 50_000 })
        .toMatchObject(status),
    /** The values with which its program has started. */
    runs: ({ stdout }: Child): string => stdout.match(/(?<=^runs )\S*/gm)?.join(' ') ?? '',
    /** Kills its program. */
    crash: ({ stdout }: Child) => process.kill(Number(stdout.match(/(?<= as )\d+/g)?.at(-1)), 'SIGKILL'),
  }
}
