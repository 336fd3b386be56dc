import { expect, test } from 'vitest'
import { fullProgram } from '../../bin/muster/main.ts'
import { withoutSecrets } from '../../bin/runtime/process-title.ts'

test('masks the value of every password, header and token option, in every flag syntax', async () => {
  const below = (command) => [...command.options, ...command.commands.flatMap(below)]
  const secret = below(await fullProgram()).filter(({ flags }) => /PASSWORD|<HEADER>|<TOKEN>/.test(flags))
  const flags = secret.flatMap(({ short, long }) => [short, long, long.slice(1)]).filter(Boolean)
  expect(flags).toContain('--check-user')
  for (const flag of flags)
    expect(withoutSecrets([flag, 'a:b', `${flag}=a:b`, 'web'])).toEqual([flag, '***', `${flag}=***`, 'web'])
})

test('masks the credentials and query string of a URL and leaves other arguments unchanged', () => {
  const plain = ['--password-file', 'f', '--endpoints', 'https://a:2379', 'set', '/mail', 'ann@example.com']
  expect(withoutSecrets(plain)).toEqual(plain)
  expect(withoutSecrets(['--check=http://ann:p@ss@web/up?token=t'])).toEqual(['--check=http://***@web/up?***'])
})
