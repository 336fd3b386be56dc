/** `node tests/support/read-input.ts KIND FILE`: reads the file as the matching command does, and prints "accepted" or the error. */
import { encodeParams } from '../../bin/muster/etcdctl/go-url.ts'
import { parseAccessFile } from '../../bin/muster/users/access-file.ts'
import { readSource } from '../../src/agents/apply/source.ts'
import { readServices } from '../../src/agents/register/services-file.ts'
import { checkExport } from '../../src/agents/transfer/file-tree.ts'
import { readBytes, readTextFile } from '../../src/platform/text-file.ts'

const READERS = {
  apply: (path) => readSource([path], { prefix: '/app', documents: 'all' }),
  access: (path) => JSON.stringify(parseAccessFile(readTextFile(path))),
  services: (path) => readServices(path, 30, 'host'),
  set: (path) => encodeParams({ value: readBytes(path, 2 ** 24) }),
  import: (path) => checkExport(path, () => {}),
}

const [kind, path] = process.argv.slice(2)
try {
  await READERS[kind](path)
  console.log('accepted')
} catch (error) {
  console.log(error.message)
}
