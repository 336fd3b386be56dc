/** `muster apply` and `muster export` without a file or a process. */
import { apply, compare } from '../../src/agents/config/apply.ts'
import { place } from '../../src/agents/config/place.ts'
import { type Format, readText, type Wanted } from '../../src/agents/config/source.ts'
import { writeDocument } from '../../src/agents/config/write.ts'
import { documentOf, readStoredDocument } from '../../src/client/keys/document.ts'
import type { Keys } from '../../src/client/keys/keys.ts'
import type { DocumentNode } from '../../src/document/node.ts'

export function wanted(text: string, format: Format = 'yaml', prefix = '/app'): Wanted {
  const typed = format === 'env' || format === 'properties' ? undefined : format
  return { prefix, format: typed, ...place(readText(text, { format }) as DocumentNode, prefix) }
}

export async function put(client: Keys, text: string | Wanted, prune = false): Promise<number | undefined> {
  return (await apply(client, await compare(client, typeof text === 'string' ? wanted(text) : text, prune), 'note'))
    ?.index
}

export async function exported(client: Keys, format: Format = 'yaml', prefix = '/app'): Promise<string> {
  return writeDocument(prefix, documentOf(prefix, await readStoredDocument(client, prefix)), format)
}
