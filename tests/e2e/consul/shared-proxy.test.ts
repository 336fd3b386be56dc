/** Tests one proxy that takes the registrations of several machines. They are addresses in a network namespace of the test's own. */
import { spawnSync } from 'node:child_process'
import { expect, test } from 'vitest'
import { quoted } from '../../support/commands.ts'
import { openShell } from '../../support/page-shell.ts'

const ALONE = 'unshare --map-root-user --net'
const hasNamespaces = spawnSync('sh', ['-c', `${ALONE} ip link set lo up`]).status === 0

/** The checks go to the proxy's own port, which is open at every address. */
const SCRIPT = `
ip link set lo up
for last in 1 2 3; do ip address add 10.9.0.$last/32 dev lo; done
trap 'kill $(jobs -p)' EXIT
musterd --data-dir member >&2 &
musterd --proxy on --data-dir proxy --listen-client-urls http://0.0.0.0:8500 --initial-cluster default=http://127.0.0.1:2380 >&2 &
from() { curl --silent --noproxy '*' --interface "10.9.0.$1" "http://10.9.0.1:8500/v1/$2" "\${@:3}"; }
register() { from "$1" agent/service/register -X PUT -d '{"Name": "shop", "Port": 8500, '"$2"'}'; }
listed() { muster --endpoints http://127.0.0.1:2379 ls --sort /services/shop | xargs; }
until from 2 status/leader | grep --quiet 2380; do sleep 0.1; done

for last in 2 3; do register $last '"Check": {"TCP": "10.9.0.'$last':8500", "Interval": "1s"}'; done
until [[ $(listed) == *' '* ]]; do sleep 0.1; done
listed
register 2 '"Address": "127.0.0.1", "Check": {"TCP": "127.0.0.1:2379", "Interval": "1s"}'
from 2 agent/service/deregister/shop -X PUT
listed
from 2 agent/services
`

test.runIf(hasNamespaces)('each caller has its own ids, and can have only its own address checked', async () => {
  const { run } = await openShell()
  expect((await run(`${ALONE} bash -c ${quoted(SCRIPT)}`)).split('\n')).toEqual([
    '/services/shop/10.9.0.2:shop /services/shop/10.9.0.3:shop',
    expect.stringContaining('a caller at 10.9.0.2 cannot have "127.0.0.1" checked'),
    '/services/shop/10.9.0.3:shop',
    '{}',
    '',
  ])
})
