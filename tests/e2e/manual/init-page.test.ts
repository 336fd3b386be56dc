/** Verifies how the shell functions and recipes of docs/init.md fail, with stand-ins for ssh and muster. tests/containers/story.sh runs them for real. */
import { spawnSync } from 'node:child_process'
import { describe, expect, test } from 'vitest'
import { commandBlocks } from '../../support/page-blocks.ts'
import { scratchDir, startChild } from '../../support/scratch.ts'

const [FUNCTIONS, ...RECIPES] = commandBlocks('docs/init.md').map(({ commands }) => commands)

describe.for(['bash', 'zsh'])('in %s', (shell) => {
  const isMissing = spawnSync(shell, ['-c', ':']).status !== 0

  /** The machines that were tried, and the status of the last command. */
  async function outcomeOf(commands: string): Promise<string> {
    const ssh = 'ssh() { case $2 in *tar*) cat >/dev/null; esac; printf "%s " $1; test $1 != "root@$down"; }'
    const script = `${ssh}\n${FUNCTIONS}\nmkdir -p muster-cluster/{a,b,c}\n${commands}\necho status $?`
    const child = startChild(shell, ['-c', script], { cwd: await scratchDir() })
    await child.exited
    return child.stdout.trim()
  }

  test.skipIf(isMissing).for([
    ['on_all true', 0],
    ['copy_folders', 0],
    ['down=10.0.0.1; on_all true', 1],
    ['down=10.0.0.1; copy_folders', 1],
    ['rmdir muster-cluster/a; copy_folders', 1],
  ] as const)('"%s" tries every machine, and has status %i', async ([commands, status]) => {
    expect(await outcomeOf(commands)).toBe(`root@10.0.0.1 root@10.0.0.2 root@10.0.0.3 status ${status}`)
  })

  test.skipIf(isMissing).for([
    ['fails', 'echo token 12ab; false'],
    ['shows no token', 'echo user root'],
  ])("root's token is not replaced if whoami %s", async ([, whoami]) => {
    const recipe = RECIPES.find((commands) => commands.includes('token add root'))
    const muster = `muster() { if test $1 = whoami; then ${whoami}; else echo ran $1; fi; }`
    expect(await outcomeOf(`${muster}\n${recipe}`)).toBe('status 1')
  })
})
