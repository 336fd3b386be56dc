/** The console's entry point. It loads the settings and renders the shell into the page. */
import { render } from 'preact'
import { Shell } from './shell.tsx'
import { listenForShortcuts } from './shortcuts.ts'
import { loadSettings } from './state.ts'

const root = document.getElementById('console')
if (root === null) throw new Error('index.html has no element for the console')
await loadSettings()
listenForShortcuts()
root.replaceChildren()
render(<Shell />, root)
