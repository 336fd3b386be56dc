/**
 * Writes the options of both programs: `docs/options.md` for musterd, and `docs/commands.md` for muster. `npm run fix` runs it; a
 * tidiness test fails when a page is stale.
 */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { renderCommandsPage } from './commands-markdown.ts'
import { renderOptionsPage } from './options-markdown.ts'

writeFileSync(join(import.meta.dirname, '..', 'docs', 'options.md'), renderOptionsPage())
writeFileSync(join(import.meta.dirname, '..', 'docs', 'commands.md'), await renderCommandsPage())
