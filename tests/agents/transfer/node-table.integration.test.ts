/** Tests that the fingerprint table behaves like a Map, at a fraction of the memory. */

import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { hashNode, hashPath, isSameHash, NodeSetDigest } from '../../../src/agents/transfer/fingerprint.ts'
import { NodeFlag, NodeTable } from '../../../src/agents/transfer/node-table.ts'
import type { TreeNode } from '../../../src/agents/transfer/tree.ts'
import { cases } from '../../support/search.ts'

const file = (path: string, value: string, ttlSeconds?: number): TreeNode => ({ path, dir: false, value, ttlSeconds })

test('the table behaves like a Map, even after it has grown', () => {
  const table = new NodeTable()
  const model = new Map<string, { value: string; marks: number }>()
  for (let n = 0; n < 20_000; n++) {
    const path = `/d/${(n * 7919) % 12_000}`
    const value = `v${n}`
    const slot = table.put(hashPath(path), hashNode(file(path, value)))
    const mark = n % 3 === 0 ? NodeFlag.source : NodeFlag.target
    table.setFlag(slot, mark)
    table.setExpiry(slot, n)
    model.set(path, { value, marks: (model.get(path)?.marks ?? 0) | mark })
  }
  expect(table.size).toBe(model.size)
  for (const [path, { value, marks }] of model) {
    const slot = table.find(hashPath(path))
    expect(table.hasContent(slot, hashNode(file(path, value)))).toBe(true)
    expect(table.hasContent(slot, hashNode(file(path, `${value}x`)))).toBe(false)
    expect(table.hasFlag(slot, NodeFlag.source)).toBe((marks & NodeFlag.source) > 0)
  }
  expect(table.find(hashPath('/none'))).toBe(-1)
  const both = [...model.values()].filter(({ marks }) => marks === (NodeFlag.source | NodeFlag.target)).length
  expect(table.count(NodeFlag.source | NodeFlag.target, NodeFlag.imported)).toBe(both)
  table.clearFlagOnAll(NodeFlag.source)
  expect(table.count(NodeFlag.source, 0)).toBe(0)
  expect(table.count(NodeFlag.target, 0)).toBeGreaterThan(0)
})

test('an expiry time beyond 68 years is clamped to the maximum', () => {
  const table = new NodeTable()
  const slot = table.put(hashPath('/a'), hashNode(file('/a', '')))
  table.setExpiry(slot, 1e12)
  expect(table.expiry(slot)).toBe(2 ** 31 - 1)
})

test("a node's fingerprint depends on its path, kind, value and having a TTL, but not on the time left", () => {
  const node = file('/a/b', 'x')
  const others = [
    file('/a', 'b/x'),
    file('/a/b', 'y'),
    file('/a/b', ''),
    file('/a/b', 'x', 5),
    { path: '/a/b', dir: true, value: '', ttlSeconds: undefined },
    file('/a/bx', ''),
  ]
  const prints = [node, ...others].map((one) => JSON.stringify(hashNode(one)))
  expect(new Set(prints).size).toBe(prints.length)
  expect(isSameHash(hashNode(file('/a/b', 'x', 5)), hashNode(file('/a/b', 'x', 400)))).toBe(true)
})

test('strings that differ in one character have fingerprints that differ in both halves', async () => {
  await fc.assert(
    fc.property(fc.string({ minLength: 1, maxLength: 40 }), fc.nat(), (text, n) => {
      const at = n % text.length
      const changed = `${text.slice(0, at)}${String.fromCharCode(text.charCodeAt(at) ^ 1)}${text.slice(at + 1)}`
      const [one, other] = [hashPath(text), hashPath(changed)]
      return one.a !== other.a && one.b !== other.b
    }),
    { numRuns: cases(2_000) },
  )
})

test('half a million paths have no fingerprint collision in the bits that the table stores', () => {
  const seen = new Set<bigint>()
  for (let n = 0; n < 500_000; n++) {
    const { a, b } = hashPath(`/services/${n % 100}/instance-${n}`)
    seen.add((BigInt(a >>> 0) << 32n) | BigInt((b | 1) >>> 0))
  }
  expect(seen.size).toBe(500_000)
})

test('a digest is independent of order, and detects a duplicated, missing or changed node', () => {
  const nodes = Array.from({ length: 200 }, (_, n) => file(`/k${n}`, `${n}`))
  const digestOf = (list: readonly TreeNode[]): string => {
    const digest = new NodeSetDigest()
    for (const node of list) digest.add(hashNode(node))
    return digest.toString()
  }
  const whole = digestOf(nodes)
  expect(whole).toMatch(/^[0-9a-f]{32}$/)
  expect(digestOf(nodes.toReversed())).toBe(whole)
  const first = nodes[0] as TreeNode
  for (const other of [
    nodes.slice(1),
    [...nodes, first],
    [...nodes, first, first],
    [{ ...first, value: 'x' }, ...nodes.slice(1)],
  ]) {
    expect(digestOf(other)).not.toBe(whole)
  }
})
