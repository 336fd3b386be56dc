/** Asks the running members for the state that a plan depends on. It changes nothing. */
import * as v from 'valibot'
import type { MemberJson } from '../api.ts'
import { parseMetric } from '../attention/metric-samples.ts'
import { checkForSplitCluster } from '../client/cluster/status-split.ts'
import { ClusterClient, type RawAnswer } from '../client/cluster-client.ts'
import type { ClientOptions } from '../client/options.ts'
import { loadTlsFiles } from '../client/transport/credentials.ts'
import { errorOf } from '../client/transport/failures.ts'
import { NodeHttpTransport } from '../client/transport/node-http-transport.ts'
import { isUnknownCa } from '../client/transport/tls-failures.ts'
import { inspectFolder } from '../member-folder/acceptance.ts'
import { GENERATION } from '../member-folder/generation.ts'
import { messageOf } from '../platform/coded-error.ts'
import { recordOf, tryParseJson } from '../platform/schema.ts'
import type { ClusterState, MemberAnswer } from './plan/inputs.ts'

/** A member catches up with the leader before it lists tokens, and only root may list them. */
const ROOT_TOKENS = '/muster/v1/tokens?user=root'
const GENERATION_PATH = '/muster/v1/folder/generation'
const IDENTITY = v.object({
  cluster: v.string(),
  member: v.string(),
  generation: v.optional(GENERATION),
  isRefusing: v.boolean(),
})
const CONTENTS = v.object({ files: recordOf(v.string(), v.string()), hosts: v.array(v.string()) })

export async function readCluster(client: ClusterClient, options: ClientOptions): Promise<ClusterState> {
  const asked = new Map(client.endpoints.map((url) => [url, askMember(client, options, url, true)]))
  let whyNoMembers = ''
  const members = await listMembers(client).catch((error: unknown) => {
    whyNoMembers = messageOf(error)
    return undefined
  })
  // While a cluster moves to TLS, its members advertise http and serve both.
  const names = new Map(
    members?.flatMap(({ name, clientURLs }) => clientURLs.map((url) => [url.replace('http:', 'https:'), name])),
  )
  for (const url of names.keys()) if (!asked.has(url)) asked.set(url, askMember(client, options, url, false))
  const answers = (await Promise.all(asked.values())).flatMap((answer) => {
    if (answer === undefined) return []
    const { metricsId, ...rest } = answer
    const name = answer.identity?.member ?? names.get(answer.url)
    // Behind a load balancer, the metrics may be those of another member.
    const areOwnMetrics = members?.some((member) => member.name === name && member.id === metricsId) === true
    return { ...rest, name, loadedCas: areOwnMetrics ? answer.loadedCas : undefined }
  })
  return { members, whyNoMembers, answers, clientCa: loadTlsFiles(options.tls ?? {}).ca }
}

async function listMembers(client: ClusterClient): Promise<readonly MemberJson[]> {
  const [splitAlarm] = await checkForSplitCluster(client, client.endpoints)
  if (splitAlarm !== undefined) throw new RangeError(splitAlarm)
  const response = await client.request('GET', ROOT_TOKENS, { attemptsMax: client.endpoints.length + 2 })
  if (response.status !== 200) throw errorOf({ ...response, index: 0, isRead: true, earlierError: undefined })
  return client.members.list({ endpoint: response.endpoint })
}

/** Undefined if nothing answers there. @param isGiven Otherwise a member advertises the URL, and the client first checks where it leads. */
async function askMember(
  client: ClusterClient,
  options: ClientOptions,
  url: string,
  isGiven: boolean,
): Promise<(Omit<MemberAnswer, 'name'> & { readonly metricsId: string | undefined }) | undefined> {
  const get = (target: string): Promise<RawAnswer> => client.request('GET', target, { endpoint: url, attemptsMax: 1 })
  const textOf = (target: string): Promise<string | undefined> => get(target).then(okText, () => undefined)
  const generation = await (isGiven ? askForGeneration(options, url) : get(GENERATION_PATH)).catch(() => undefined)
  if (generation === undefined) return undefined
  const identity = tryParseJson(IDENTITY, okText(generation))
  const metrics = url.startsWith('https:') ? await textOf('/metrics') : undefined
  const loadedCas =
    metrics === undefined
      ? undefined
      : parseMetric(metrics, 'muster_ca_in_use').map(({ labels, value }) => ({
          name: labels['side'] === 'client' ? ('ca' as const) : ('peer-ca' as const),
          sha256: labels['sha256'] ?? '',
          isInUse: value === 1,
        }))
  const metricsId = parseMetric(metrics ?? '', 'etcd_server_id')[0]?.labels['server_id']
  if (identity !== undefined) {
    const contents = tryParseJson(CONTENTS, await textOf('/muster/v1/folder'))
    // The files are verified, and the first answer is not.
    const { cluster, member, generation: accepted } = contents === undefined ? identity : inspectFolder(contents.files)
    return {
      url,
      identity: { cluster, member, generation: accepted, isRefusing: identity.isRefusing },
      loadedCas,
      metricsId,
      contents,
    }
  }
  // Status 503 comes from a member that is starting, which tells nothing yet.
  const rejectsAdminFolder =
    generation.status === 404 &&
    (await get(ROOT_TOKENS).then(
      ({ status }) => status === 401 && options.auth !== undefined,
      (error: Error) => isUnknownCa(error.cause),
    ))
  return { url, loadedCas, metricsId, rejectsAdminFolder }
}

/**
 * An old copy of the admin folder may not know the member's CA, so the certificate is not verified, and no login is sent. A forged answer
 * can at worst make the command refuse, or hide a generation. Members check the generation themselves too.
 */
async function askForGeneration({ tls = {}, timeoutMs }: ClientOptions, url: string): Promise<RawAnswer> {
  const { ca: _, ...clientCertificate } = loadTlsFiles(tls)
  const options = { endpoints: [url], syncMs: 0, tls: { ...clientCertificate, rejectUnauthorized: false } }
  await using client = new ClusterClient(
    { ...options, ...(timeoutMs && { timeoutMs }) },
    (settings) => new NodeHttpTransport(settings),
  )
  return await client.request('GET', GENERATION_PATH, { endpoint: url, attemptsMax: 1 })
}

function okText({ status, text }: RawAnswer): string | undefined {
  return status === 200 ? text : undefined
}
