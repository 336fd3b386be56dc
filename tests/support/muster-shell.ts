/** A shell in an empty directory, in which `muster` runs the CLI against one member. */
import { type Child, NODE } from './child.ts'
import { MUSTER } from './commands.ts'
import { scratchDir, startChild } from './scratch.ts'

/** `shell` ends at the first command that fails, also within a pipeline. */
export async function shellFor(url: string): Promise<{ readonly folder: string; shell(commands: string): Child }> {
  const folder = await scratchDir()
  const options = { cwd: folder, env: { MUSTER_ENDPOINTS: url, NODE, MUSTER }, group: true }
  const shell = (commands: string): Child =>
    startChild('bash', ['-e', '-o', 'pipefail', '-c', `muster() { "$NODE" "$MUSTER" "$@"; }\n${commands}`], options)
  return { folder, shell }
}
