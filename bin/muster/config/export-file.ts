/** `muster export --format`: a prefix as a file that `muster apply` reads. */
import { rename, rm, writeFile } from 'node:fs/promises'
import process from 'node:process'
import type { Command } from 'commander'
import { ConfigError } from '../../../src/agents/config/errors.ts'
import { readStored } from '../../../src/agents/config/stored.ts'
import { type WrittenFormat, writeKeys } from '../../../src/agents/config/write.ts'
import { isStandardOutput, isStream } from '../../../src/disk/backup/streams.ts'
import { EXIT, say } from '../cli/exit.ts'
import { counted, withClient } from './run.ts'

export function exportFile(command: Command, prefix: string, format: WrittenFormat, output = '-'): Promise<void> {
  return withClient(command, async (client) => {
    const stored = await readStored(client, prefix)
    if (!stored.exists) throw new ConfigError('MUSTER_CONFIG_MISFIT', `there is nothing at ${prefix}`)
    const text = writeKeys(prefix, stored, format)
    if (isStandardOutput(output)) process.stdout.write(text)
    else await (isStream(output) ? writeFile(output, text) : writeWhole(output, text))
    const expiring = [...stored.keys.values()].filter(({ expires, value }) => expires && value !== undefined).length
    if (expiring > 0) say(`left out: ${counted(expiring, 'key')} with a TTL`)
    return EXIT.done
  })
}

async function writeWhole(path: string, text: string): Promise<void> {
  const unfinished = `${path}.part`
  try {
    await writeFile(unfinished, text, { mode: 0o600, flush: true })
    await rename(unfinished, path)
  } finally {
    await rm(unfinished, { force: true })
  }
}
