/** Tests how an access file is parsed, and the error messages for invalid files. */
import { expect, test } from 'vitest'
import { parseAccessFile, serviceAccess } from '../../bin/muster/users/access-file.ts'

test('a path grants a directory and its subtree, and a path that ends in * is kept as a prefix pattern', () => {
  const text = 'roles:\n  r:\n    read: [/a/, "/b*"]\n    readwrite: [/]\nusers:\n  007: [r]\n  no:\n'
  expect(parseAccessFile(text)).toEqual({
    roles: [{ role: 'r', read: ['/a', '/a/*', '/b*', '/*'], write: ['/*'] }],
    users: [
      { user: '007', roles: ['r'] },
      { user: 'no', roles: [] },
    ],
  })
})

test('accepts services as a list or as a map with extra roles, in YAML or JSON', () => {
  for (const text of ['services: [shop]', 'services:\r\n  shop:\r\n', '{"services": {"shop": {}}}'])
    expect(parseAccessFile(text)).toEqual(serviceAccess('shop'))
  expect(parseAccessFile('services: {shop: {roles: [pay]}}').users).toEqual([
    { user: 'shop', roles: ['service:shop', 'pay'] },
  ])
})

test.for([
  ['# nothing\n', 'it is empty'],
  ['user: {}', 'unknown field "user"; expected services, roles, users'],
  ['users: {ann: {password: hunter2}}', 'users.ann: an access file holds no secrets'],
  ['users: {ann: hunter2}', 'users.ann: expected a list'],
  ['roles: {r: {read: [config]}}', 'roles.r.read: a path begins with "/"'],
  ['roles: {r: {read: [/a/*/b]}}', 'only at its end'],
  ['roles: {r: {read: [/a/../b]}}', '".." names'],
  ['roles: [r]', 'roles: expected names'],
  ['services: [root]', 'and not root'],
  ['services: ["*"]', 'cannot name a service'],
  ['services: [shop]\nusers: {shop: []}', 'the user or service "shop" is there twice'],
  ['users:\n  a: []\n  a: []', 'line 3'],
  ['users: {}\n---\nroles: {}', 'line 2'],
])('rejects the file %j with a message that contains no password', ([text, message]) => {
  expect(() => parseAccessFile(text)).toThrow(message)
  expect(() => parseAccessFile(text)).not.toThrow('hunter2')
})
