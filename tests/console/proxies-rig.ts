/** Starts what may stand between a browser and the members: nginx, and `muster console`. */
import { chmod, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { TestAuthority, writePair } from '../support/certificates.ts'
import { NODE } from '../support/child.ts'
import { MUSTER } from '../support/commands.ts'
import { eventually } from '../support/eventually.ts'
import { freePort } from '../support/free-port.ts'
import { scratchDir, startChild } from '../support/scratch.ts'

/** @returns its URL without a path. */
export async function serveConsole(...words: readonly string[]): Promise<string> {
  const child = startChild(NODE, [MUSTER, 'console', '--no-open', ...words])
  const [, url = ''] = await child.untilOutput(/^(http:\S+)\/muster\/console\/$/m)
  return url
}

/** @param members Requests go to each in turn. If they use TLS, so does nginx. @returns the address that a browser uses. */
export async function startNginx(members: string | readonly string[], directives: string): Promise<string> {
  const folder = await scratchDir()
  // Its workers run as another user.
  await chmod(folder, 0o755)
  const port = await freePort()
  const urls = [members].flat().map((url) => new URL(url))
  const { protocol } = urls[0]
  await writePair(folder, new TestAuthority().issue({ hosts: ['store.test'] }))
  await writeFile(join(folder, 'users'), 'root:{PLAIN}secret\n')
  const temporary = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((name) => `${name}_temp_path t;`).join(' ')
  await writeFile(
    join(folder, 'nginx.conf'),
    `daemon off; master_process off; pid pid; events {}
    http {
      access_log off; ${temporary}
      upstream localhost { ${urls.map(({ host }) => `server ${host};`).join(' ')} }
      server {
        listen 127.0.0.1:${port} ${protocol === 'https:' ? 'ssl' : ''};
        ssl_certificate cert.pem; ssl_certificate_key key.pem;
        location / { ${directives} proxy_pass ${protocol}//localhost; }
      }
    }`,
  )
  startChild('nginx', ['-p', folder, '-e', 'stderr', '-c', 'nginx.conf'])
  // A port with TLS answers this too, with an error page.
  await eventually('nginx', async () =>
    (await fetch(`http://127.0.0.1:${port}/version`, { redirect: 'manual' })).text(),
  )
  return `${protocol}//store.test:${port}`
}
