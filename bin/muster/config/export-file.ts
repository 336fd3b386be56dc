/** `muster export --format`: a prefix as a file that `muster apply` reads. */

import { writeFile } from 'node:fs/promises'
import type { Command } from 'commander'
import { demandDirectory } from '../../../src/agents/config/apply.ts'
import { ConfigError } from '../../../src/agents/config/errors.ts'
import { type ExportFormat, writeDocument } from '../../../src/agents/config/write.ts'
import { SHELL_NAME } from '../../../src/agents/config/write-env.ts'
import { documentOf, readStored } from '../../../src/client/keys/document.ts'
import { isStandardOutput, isStream } from '../../../src/disk/backup/streams.ts'
import { walk } from '../../../src/document/node.ts'
import { replaceFile } from '../../../src/platform/replace-file.ts'
import { EXIT, say } from '../cli/exit.ts'
import { write } from '../cli/output.ts'
import { counted, withClient } from './run.ts'

export function exportFile(command: Command, prefix: string, format: ExportFormat, output = '-'): Promise<void> {
  return withClient(command, async (client) => {
    const stored = await readStored(client, prefix)
    if (stored.top === undefined) throw new ConfigError('MUSTER_CONFIG_MISFIT', `there is nothing at ${prefix}`)
    demandDirectory(prefix, stored)
    const document = documentOf(prefix, stored)
    const text = writeDocument(prefix, document, format)
    if (isStandardOutput(output)) write(text)
    else await (isStream(output) ? writeFile(output, text) : replaceFile(output, text))
    const expiring = [...stored.keys.values()].filter(({ expires, value }) => expires && value !== undefined).length
    if (expiring > 0) say(`left out: ${counted(expiring, 'key')} with a TTL`)
    if (format === 'toml' && [...walk(document, prefix)].some(([, { type }]) => type === 'null'))
      say('TOML has no null: such values are written as text')
    const odd = format === 'env' ? document.children.find(({ name }) => !SHELL_NAME.test(name)) : undefined
    if (odd !== undefined) say(`a shell cannot set a variable named "${odd.name}"; muster env translates such names`)
    return EXIT.done
  })
}
