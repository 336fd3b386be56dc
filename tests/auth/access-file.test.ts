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

test("a service may read its settings for every Spring profile, and no other service's", () => {
  const [{ read, write }] = serviceAccess('shop').roles
  expect(read.filter((path) => path.startsWith('/config'))).toEqual([
    '/config/shop',
    '/config/shop/*',
    '/config/shop,*',
  ])
  expect(write.filter((path) => path.startsWith('/config'))).toEqual([])
  expect(() => serviceAccess('shop,prod')).toThrow(/cannot name a service/)
})

test('accepts services as a list or as a map with extra roles, in YAML or JSON', () => {
  for (const text of ['services: [shop]', 'services:\r\n  shop:\r\n', '{"services": {"shop": {}}}'])
    expect(parseAccessFile(text)).toEqual(serviceAccess('shop'))
  expect(parseAccessFile('services: {shop: {roles: [pay]}}').users).toEqual([
    { user: 'shop', roles: ['service:shop', 'pay'] },
  ])
})

test.for([
  'services:\n  - shop: {roles: [pay]}\n  - billing',
  'services:\n  - shop:\n      roles: [pay]\n  - billing:',
  'services: [shop: {roles: [pay]}, billing]',
  '{"services": [{"shop": {"roles": ["pay"]}}, "billing"]}',
])('an entry of the list of services may have roles: %j', (text) => {
  expect(parseAccessFile(text).users).toEqual([
    { user: 'shop', roles: ['service:shop', 'pay'] },
    { user: 'billing', roles: ['service:billing'] },
  ])
})

test.for([
  'services: shop',
  'services: {shop: [pay]}',
  'services: [shop: pay]',
  'services: [[shop]]',
  'services:\n  - shop:\n    roles: [pay]',
  'services: [{name: shop, roles: [pay]}]',
])('the refusal of %j shows a form that works', (text) => {
  const form = '[billing, shop: {roles: [payments]}]'
  expect(() => parseAccessFile(text)).toThrow(form)
  expect(parseAccessFile(`services: ${form}`).users).toHaveLength(2)
})

test.for([
  ['services: [shop: {token: hunter2}]', 'shop: an access file holds no secrets'],
  ['services: [shop, shop: {roles: [pay]}]', 'the user or service "shop" is there twice'],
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
