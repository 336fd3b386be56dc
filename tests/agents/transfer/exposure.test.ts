/** Tests that an import never lets guests read a key that they cannot read on the source. */
import { expect, test } from 'vitest'
import { assertNoExposure } from '../../../src/agents/transfer/exposure.ts'
import { PathMap } from '../../../src/agents/transfer/tree.ts'

test.each([
  [['/*'], ['*'], '/', '/'],
  [[], [], '/', '/'],
  [undefined, [], '/', '/'],
  [['*'], undefined, '/', '/'],
  [['/public/*'], ['*'], '/public', '/elsewhere'],
  [['/public/*', '/motd'], ['/public/news*', '/motd'], '/', '/'],
  [[], ['/public/*', '/application/*'], '/', '/app'],
])(
  'with guest read access %j on the source and %j on the target, copying %s to %s is allowed',
  (source, target, from, to) => {
    expect(() => assertNoExposure(source, target, new PathMap(from, to))).not.toThrow()
  },
)

test.each([
  [[], ['*'], '/', '/', 'anybody may read /*'],
  [undefined, ['/*'], '/app', '/app', 'anybody may read /app/*'],
  [['/public/*'], ['*'], '/', '/', 'anybody may read /*'],
  [['/public/*'], ['/public*'], '/', '/', 'anybody may read /public*'],
  [['/public/*'], ['/public/*'], '/secrets', '/public/copy', 'anybody may read /public/copy/*'],
  [[], ['/app/db/password'], '/app', '/app', 'anybody may read /app/db/password'],
  [[], ['/'], '/app', '/app', 'anybody may read /app/*'],
  [[], undefined, '/', '/', 'Log in to the target as root'],
])(
  'with guest read access %j on the source and %j on the target, copying %s to %s is refused',
  (source, target, from, to, reason) => {
    expect(() => assertNoExposure(source, target, new PathMap(from, to))).toThrow(reason)
  },
)
