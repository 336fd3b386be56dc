/** Test files run in several processes at once, and must never assign the same port to two members. */
import { expect, test } from 'vitest'
import { NODE } from './child.ts'
import { freePort, isFree } from './free-port.ts'
import { startChild } from './scratch.ts'

test('another process cannot claim an allocated port, even though nothing listens on it yet', async () => {
  const port = await freePort()
  expect(await isFree(port)).toBe(true)
  const module = JSON.stringify(new URL('./free-port.ts', import.meta.url))
  const other = startChild(NODE, [
    '-e',
    `import(${module}).then(async (m) => console.log(String(await m.claim(${port}))))`,
  ])
  expect(await other.exited).toEqual({ code: 0, signal: null })
  expect(other.stdout).toBe('false\n')
})
