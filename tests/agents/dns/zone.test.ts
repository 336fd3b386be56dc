/** Tests which cached answers a zone invalidates after a change. */
import { expect, test } from 'vitest'
import { ServiceNames } from '../../../src/agents/dns/services.ts'
import { Zone } from '../../../src/agents/dns/zone.ts'
import { makeInstance } from '../../../src/catalog/record.ts'
import { emptyViewDirectory } from '../../../src/client/watch/view-directories.ts'

const A = 1

test('a change to one service does not invalidate the cached answers for other services', () => {
  const read = []
  const instances = (name) => {
    read.push(name)
    return name === 'empty' ? [] : [makeInstance({ name, id: 'one', host: '10.0.0.1', port: 80, ttl: 30 })]
  }
  const services = new ServiceNames(() => ({ names: () => ['web', 'db', 'empty'], instances }), 5)
  const zone = new Zone(
    { domains: ['muster'], datacenter: 'dc1', ttl: 5 },
    { services, skydns: emptyViewDirectory, index: () => 1 },
  )
  const readAfter = (changed) => {
    zone.invalidate(changed)
    for (const name of ['web', 'one.web', 'db', 'empty'])
      void zone.resolve({ name: `${name}.service.muster`, domain: 'muster', type: A }, '')
    return read.splice(0)
  }
  readAfter(undefined)
  expect(readAfter(new Set(['web']))).toEqual(['web', 'web', 'empty'])
  expect(readAfter(new Set(['db']))).toEqual(['db', 'empty'])
  expect(readAfter(undefined)).toEqual(['web', 'web', 'db', 'empty'])
})
