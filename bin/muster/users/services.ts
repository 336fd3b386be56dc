/** `muster service`: the user, the role and the tokens of a service, managed together. */

import type { Command } from 'commander'
import type { TokenJson } from '../../../src/api.ts'
import type { ClusterClient } from '../../../src/client/cluster-client.ts'
import { ApiError } from '../../../src/client/errors.ts'
import { printable } from '../../../src/platform/printable.ts'
import { EXIT } from '../cli/exit.ts'
import { formatTable, write } from '../cli/output.ts'
import { serviceUsername } from '../config/group-name.ts'
import { pluralize, printLines, withClient } from '../config/shared.ts'
import { formatExamples } from '../etcdctl/command.ts'
import { type RoleResponse, requestJson } from './access-api.ts'
import { profilesPattern, serviceAccess } from './access-file.ts'
import { addIfMissing, addToken, type TokenFlags, withTokenOptions } from './tokens.ts'

interface ServiceAccount {
  readonly name: string
  readonly user: string
  readonly role: string
  readonly tokens: number
}

const ADD_HELP = `
The user NAME may register below /services/NAME, find all services, read /config/NAME and join the rollout group NAME.
It may also read /config/NAME,PROFILE, where Spring looks for the settings of a profile.
The user and the group of production/api are called production.api. Run it again to get another token.
No service may be below another: shop and shop/admin exclude each other.

Examples:
  muster service add shop --out shop.json
  muster --connection shop.json run shop --port 8080 -- ./shop`

export function addServiceCommands(program: Command): void {
  const service = program.command('service').description('give a service the access that it needs')
  const add = withTokenOptions(service.command('add'))
    .description('add a user, a role and a token for a service')
    .argument('<NAME>', 'the name under which it registers')
    .addHelpText('after', ADD_HELP)
    .action((name: string, flags: TokenFlags) =>
      withClient(add, (client, options) => {
        const access = serviceAccess(name)
        // Only Spring reads profiles, so a role without them is no reason to refuse a token.
        const optional = `read ${profilesPattern(name)}`
        return addToken(client, options, serviceUsername(name), flags, () =>
          addIfMissing(client, access, 'at least', optional),
        )
      }),
    )
  const list = service
    .command('list')
    .description('list the services that have access')
    .option('--json', 'print one line of JSON for each service')
    .addHelpText('after', formatExamples('service list'))
    .action(({ json }: { json?: boolean }) => withClient(list, (client) => listServices(client, json)))
  const remove = service
    .command('remove')
    .description('remove the user, the role and the tokens of a service; its keys stay')
    .argument('<NAME>', 'as muster service list shows it')
    .addHelpText('after', formatExamples('service remove shop'))
    .action((name: string) => withClient(remove, (client) => removeService(client, name)))
}

async function fetchServices(client: ClusterClient): Promise<readonly ServiceAccount[]> {
  // Request the tokens first, because the member catches up with the leader before it responds to that request.
  const { tokens } = await requestJson<{ tokens: readonly TokenJson[] }>(client, 'GET', 'tokens')
  const { roles } = await requestJson<{ roles: readonly RoleResponse[] }>(client, 'GET', '/v2/auth/roles')
  const tokensByUser = Map.groupBy(tokens, ({ user }) => user)
  return roles.flatMap(({ role, permissions }) => {
    const [, user] = /^service:(.+)/.exec(role) ?? []
    if (user === undefined) return []
    const names = permissions.kv.write?.map((path) => path.replace('/services/', ''))
    const name = names?.find((one) => serviceUsername(one) === user) ?? user
    return { name, user, role, tokens: tokensByUser.get(user)?.length ?? 0 }
  })
}

async function listServices(client: ClusterClient, isJson = false): Promise<number> {
  const services = await fetchServices(client)
  const rows = services.map(({ name, user, tokens }) => [name, user, `${tokens}`])
  if (isJson) printLines(services.map((service) => JSON.stringify(service)))
  else write(formatTable([['SERVICE', 'USER', 'TOKENS'], ...rows]))
  return EXIT.done
}

/** The role is deleted last, so that an interrupted removal can be repeated. */
async function removeService(client: ClusterClient, name: string): Promise<number> {
  const service = (await fetchServices(client)).find((one) => one.name === name)
  if (service === undefined) throw new RangeError(`there is no service "${name}": see muster service list`)
  await requestJson(client, 'DELETE', `/v2/auth/users/${encodeURIComponent(service.user)}`).catch((error: unknown) => {
    if (!(error instanceof ApiError) || error.status !== 404) throw error
  })
  await requestJson(client, 'DELETE', `/v2/auth/roles/${encodeURIComponent(service.role)}`)
  printLines([
    printable(`Removed the user and the role of ${name}, and ${pluralize(service.tokens, 'token')}. Its keys stay.`),
  ])
  return EXIT.done
}
