/** Runs the logic of `muster apply` and `muster export` without a file or a child process. */
import { apply, compare } from '../../src/agents/apply/apply.ts'
import { assignKeys } from '../../src/agents/apply/assign-keys.ts'
import { type DesiredKeys, type FileFormat, readText } from '../../src/agents/apply/source.ts'
import { writeDocument } from '../../src/agents/apply/write.ts'
import { documentOf, readStoredDocument } from '../../src/client/keys/document.ts'
import type { Keys } from '../../src/client/keys/keys.ts'
import type { DocumentNode } from '../../src/document/node.ts'

export function wanted(text: string, format: FileFormat = 'yaml', prefix = '/app'): DesiredKeys {
  const typed = format === 'env' || format === 'properties' ? undefined : format
  return { prefix, format: typed, ...assignKeys(readText(text, { format }) as DocumentNode, prefix) }
}

export async function put(client: Keys, text: string | DesiredKeys, prune = false): Promise<number | undefined> {
  return (await apply(client, await compare(client, typeof text === 'string' ? wanted(text) : text, prune), 'note'))
    ?.index
}

export async function exported(client: Keys, format: FileFormat = 'yaml', prefix = '/app'): Promise<string> {
  return writeDocument(prefix, documentOf(prefix, await readStoredDocument(client, prefix)), format).join('')
}
