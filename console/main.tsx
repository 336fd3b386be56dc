/** Where the console begins: the shell, in the page's one element. */
import { render } from 'preact'
import { Shell } from './shell.tsx'
import { listenForShortcuts } from './shortcuts.ts'
import { start } from './state.ts'

const root = document.getElementById('console')
if (root === null) throw new Error('index.html has no element for the console')
await start()
listenForShortcuts()
root.replaceChildren()
render(<Shell />, root)
