/**
 * Tests which commands grow the store and so are rejected when it is full. Other commands must keep working, above all those that keep a
 * service registered.
 */
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { parseKeysRequest } from '../../../src/http/keys/parse.ts'
import { addedBytes, growsStore } from '../../../src/store/commands/command-table.ts'
import { StateMachine } from '../../../src/store/state-machine.ts'
import { FakeMember } from '../../support/fake-member.ts'
import { cases, SEED } from '../../support/search.ts'
import { command } from '../../support/store-rig.ts'

const member = new FakeMember()

function commandOf(line: string) {
  const [method = '', target = ''] = line.split(' ')
  const [path = '', query = ''] = target.split('?')
  const request = parseKeysRequest(method as 'PUT', path, query, '', member)
  if (request.kind !== 'write') throw new Error(`${line} is no write`)
  return request.command
}

for (const line of ['PUT /web/a?value=1.2.3.4&ttl=60', 'PUT /web/empty?dir=true']) {
  member.write(commandOf(line), () => {})
}

test.for([
  ['PUT /web/b?value=x', true],
  ['PUT /web/b?value=x&prevExist=false', true],
  ['POST /web?value=x', true],
  ['PUT /other?dir=true', true],
  ['PUT /web/a?value=1.2.3.4.5', true],
  ['PUT /web/a?value=1.2.3.4.5&prevExist=true', true],
  ['PUT /web/a?value=1.2.3.4.5&prevValue=1.2.3.4', true],
  // A service that says that it lives, in each of the ways that there are.
  ['PUT /web/a?value=1.2.3.4&ttl=60', false],
  ['PUT /web/a?refresh=true&ttl=60&prevExist=true', false],
  ['PUT /web/a?value=1.2.3.4&ttl=60&prevIndex=3', false],
  ['PUT /web/empty?dir=true&ttl=60&prevExist=true', false],
  ['DELETE /web/a', false],
  ['DELETE /web?recursive=true', false],
  // They fail, and tell why as ever.
  ['PUT /web/a?value=longer-than-it-was&prevExist=false', false],
  ['PUT /web/none?value=x&prevExist=true', false],
  ['PUT /web/none?value=x&prevValue=y', false],
] as const)('the request %s grows the store: %s', ([line, grows]) => {
  expect(growsStore(commandOf(line), member.store.tree)).toBe(grows)
  expect(addedBytes(commandOf(line), member.store.tree) > 0).toBe(grows)
})

test('the size estimate accounts for wide characters and for the parent directories of a deep key', () => {
  const { tree } = member.store
  expect(addedBytes(commandOf('PUT /web/a?value=1.2.3.%E2%82%AC'), tree)).toBe(7)
  expect(addedBytes(commandOf(`PUT ${'/a'.repeat(250)}?value=x`), tree)).toBeGreaterThan(230 * 1024)
})

test('a refresh that turns a file into a directory counts the memory of a directory', () => {
  const { tree } = member.store
  expect(addedBytes(commandOf('PUT /web/a?refresh=true&ttl=60&dir=true'), tree)).toBe(507)
  expect(addedBytes(commandOf('PUT /web/none?refresh=true&ttl=60&dir=true'), tree)).toBe(0)
})

test('auth and membership commands never count as growing the store', () => {
  const { tree } = new StateMachine()
  const putMember = { kind: 'putMember', id: '1', peerUrls: [], name: 'a', clientUrls: [] } as const
  expect(growsStore(putMember, tree)).toBe(false)
  expect(growsStore({ kind: 'auth', prevAuthIndex: 0, puts: [{ key: 'users/a', value: '{}' }] }, tree)).toBe(false)
})

test(`a transaction never adds more bytes than estimated, however its changes interact (TEST_SEED=${SEED})`, async () => {
  const path = fc.array(fc.constantFrom('/a', '/b'), { minLength: 1, maxLength: 3 }).map((names) => names.join(''))
  const change = fc
    .tuple(path, fc.constantFrom('', 'x'.repeat(5000)), fc.boolean())
    .chain(([key, value, dir]) =>
      fc.constantFrom(
        command.set(key, value, { dir }),
        command.create(key, value),
        command.update(key, value),
        command.set(key, '', { dir, refresh: true }),
        { kind: 'delete', path: key, dir, recursive: true },
      ),
    )
  const changes = fc.array(change, { minLength: 1, maxLength: 4 })
  const property = fc.property(changes, changes, (before, changes) => {
    const store = new StateMachine()
    const apply = (one) => store.apply({ index: store.appliedIndex + 1, term: 1, stampMs: 0 }, one)
    before.forEach(apply)
    store.sweep()
    const transaction = { kind: 'transaction', conditions: [], changes, note: '' }
    const bytesMax = store.tree.bytes + addedBytes(transaction, store.tree)
    apply(transaction)
    return store.tree.bytes <= bytesMax
  })
  await fc.assert(property, { seed: SEED, numRuns: cases(20_000) })
})
