/** `muster export --format`: writes the keys under a prefix as a file that `muster apply` can read. */

import { stat, writeFile } from 'node:fs/promises'
import { setFlagsFromString } from 'node:v8'
import type { Command } from 'commander'
import { requireDirectory } from '../../../src/agents/apply/apply.ts'
import { ConfigError } from '../../../src/agents/apply/errors.ts'
import { STORED_KEYS_MAX } from '../../../src/agents/apply/limits.ts'
import { type ExportFormat, writeDocument } from '../../../src/agents/apply/write.ts'
import { SHELL_NAME } from '../../../src/agents/apply/write-env.ts'
import { documentOf, type KeyReader, readStoredDocument } from '../../../src/client/keys/document.ts'
import { commitCopy, formerCopyText } from '../../../src/disk/backup/former-copy.ts'
import { isStandardOutput, isStream } from '../../../src/disk/backup/streams.ts'
import { type DocumentNode, walk } from '../../../src/document/node.ts'
import { DraftFile } from '../../../src/platform/replace-file.ts'
import { readBytesAsync } from '../../../src/platform/text-file.ts'
import { EXIT, printNotice } from '../cli/exit.ts'
import { write } from '../cli/output.ts'
import { pluralize, withClient } from './shared.ts'

interface ExportFileFlags {
  readonly prefix: string
  readonly output?: string
  readonly local?: boolean
}

export function exportFile(command: Command, format: ExportFormat, flags: ExportFileFlags): Promise<void> {
  const { prefix, output = '-', local = false } = flags
  return withClient(command, async (client) => {
    using _ = format === 'yaml' ? limitHeapGrowth() : undefined
    const reader: KeyReader = { get: (path, options) => client.get(path, { ...options, quorum: !local }) }
    const { document, ttlKeyCount } = await readExport(reader, prefix)
    const parts = writeDocument(prefix, document, format)
    if (isStandardOutput(output)) for (const text of parts) write(text)
    else if (isStream(output)) await writeFile(output, parts)
    else await save(output, parts, document.children.length === 0)
    if (ttlKeyCount > 0) printNotice(`left out: ${pluralize(ttlKeyCount, 'key')} with a TTL`)
    if (format === 'toml' && [...walk(document, prefix)].some(([, { type }]) => type === 'null'))
      printNotice('TOML has no null: such values are written as text')
    const invalidVariable = format === 'env' ? document.children.find(({ name }) => !SHELL_NAME.test(name)) : undefined
    if (invalidVariable !== undefined)
      printNotice(`a shell cannot set a variable named "${invalidVariable.name}"; muster env translates such names`)
    return EXIT.done
  })
}

/**
 * Writing YAML makes much short-lived garbage, for which V8 would grow the heap by 100 MiB. Disposing restores V8's defaults, because it
 * rejects cached code that was saved with other flags.
 */
function limitHeapGrowth(): Disposable {
  setFlagsFromString('--semi-space-growth-factor=1 --heap-growing-percent=20')
  return { [Symbol.dispose]: () => setFlagsFromString('--semi-space-growth-factor=2 --heap-growing-percent=0') }
}

/** Returns nothing that refers to the listing, so that its memory is free while the file is written. */
async function readExport(reader: KeyReader, prefix: string): Promise<{ document: DocumentNode; ttlKeyCount: number }> {
  const stored = await readStoredDocument(reader, prefix, { keysMax: STORED_KEYS_MAX })
  if (stored.root === undefined) throw new ConfigError('MUSTER_CONFIG_MISFIT', `there is nothing at ${prefix}`)
  requireDirectory(prefix, stored)
  const ttlKeyCount = [...stored.keys.values()].filter(({ expires, value }) => expires && value !== undefined).length
  return { document: documentOf(prefix, stored), ttlKeyCount }
}

/**
 * If the new export is empty, the previous file is kept as a "former copy", named `NAME.former.EXTENSION`. These formats do not record the
 * cluster, so an empty document is the only sign that keys may have been lost.
 */
async function save(file: string, parts: readonly string[], isEmpty: boolean): Promise<void> {
  await using draft = await DraftFile.open(file)
  await writeFile(draft.file, parts)
  const formerCopy = await commitCopy(draft, async (path) =>
    isEmpty && !(await fileEquals(path, parts.join(''))) ? 'the new export has no keys' : undefined,
  )
  if (formerCopy !== undefined) printNotice(formerCopyText(formerCopy))
}

async function fileEquals(path: string, text: string): Promise<boolean> {
  const bytes = Buffer.from(text)
  return (await stat(path)).size === bytes.length && bytes.equals(await readBytesAsync(path, bytes.length))
}
