/**
 * Checks running containers against sections 4 and 5 of the CIS Docker Benchmark (1.6 and newer): node benchmark.ts CONTAINER…
 *
 * Prints a line with the number of each recommendation that a container violates, and exits with 1 if there is any. Owns: the
 * recommendations that can be checked from a container, its image and its engine. Skips those that need manual review, such as who built
 * the base image or how `docker exec` is used: 4.2, 4.4, 4.5, 4.11, 4.12, 5.19, 5.23, 5.24, 5.28.
 */
import { spawnSync } from 'node:child_process'
import process from 'node:process'

interface Config {
  readonly User: string
  readonly Env: readonly string[] | null
  readonly Healthcheck?: { readonly Test: readonly string[] }
}

interface Container {
  readonly Id: string
  readonly Name: string
  readonly Image: string
  readonly AppArmorProfile: string
  readonly State: { readonly Running: boolean; readonly Health?: { readonly Status: string } }
  readonly Config: Config
  readonly HostConfig: {
    readonly [key in 'NetworkMode' | 'PidMode' | 'IpcMode' | 'UTSMode' | 'UsernsMode' | 'CgroupParent']: string
  } & {
    readonly Privileged: boolean
    readonly ReadonlyRootfs: boolean
    readonly CapAdd: readonly string[] | null
    readonly CapDrop: readonly string[] | null
    readonly SecurityOpt: readonly string[] | null
    readonly Devices: readonly unknown[] | null
    readonly Memory: number
    readonly NanoCpus: number
    readonly CpuShares: number
    readonly PidsLimit: number | null
    readonly RestartPolicy: { readonly Name: string; readonly MaximumRetryCount: number }
    readonly PortBindings: Readonly<Record<string, readonly { HostIp: string; HostPort: string }[]>> | null
  }
  readonly Mounts: readonly { readonly Source: string; readonly RW: boolean; readonly Propagation: string }[]
  readonly NetworkSettings: { readonly Networks: Readonly<Record<string, unknown>> }
}

interface Case {
  readonly container: Container
  readonly options: readonly string[]
  readonly image: { readonly Config: Config; readonly history: string }
  readonly engine: { readonly Swarm: { readonly LocalNodeState: string }; readonly SecurityOptions: readonly string[] }
}

const SENSITIVE = /^\/$|^\/(boot|dev|etc|lib|proc|sys|usr)(\/|$)/
/** Names of variables with something to hide. The cluster's token has nothing: it only tells clusters apart. */
const SECRET = /^(?!\w+_CLUSTER_TOKEN=)\w*(PASSWORD|PASSWD|SECRET|TOKEN|CREDENTIAL|PRIVATE|API_?KEY)\w*=./i

/** True where the point holds. */
const POINTS: Readonly<Record<string, (one: Case) => boolean>> = {
  '4.1 a user of its own': ({ container }) => !/^(|0|root)(:.*)?$/.test(container.Config.User),
  '4.3 no package manager': ({ container }) =>
    !/ (usr\/)?(local\/)?s?bin\/(apt|dpkg|apk|npm|pip)\b/.test(filesOf(container)),
  '4.6 an image with a health check': ({ image }) => image.Config.Healthcheck !== undefined,
  '4.7 no update alone': ({ image }) => !/\b(apt-get|apk|yum) update\s*$/m.test(image.history),
  '4.8 no program that changes the user': ({ container }) => !/^-\S*s/m.test(filesOf(container)),
  '4.9 COPY, not ADD': ({ image }) => !/\bADD\b/.test(image.history),
  '4.10 no secrets in image or environment': ({ container, image }) => {
    return ![...(container.Config.Env ?? []), ...(image.Config.Env ?? [])].some((line) => SECRET.test(line))
  },
  '5.1 no swarm': ({ engine }) => engine.Swarm.LocalNodeState === 'inactive',
  '5.2 AppArmor, where there is one': ({ container: { AppArmorProfile: profile }, options, engine }) => {
    const has = engine.SecurityOptions.some((option) => option.startsWith('name=apparmor'))
    return profile !== 'unconfined' && !options.includes('apparmor=unconfined') && (!has || profile !== '')
  },
  '5.3 SELinux, where there is one': ({ options }) => options.length > 0 && !options.includes('label=disable'),
  '5.4 no capabilities': ({ container: { HostConfig: host } }) => {
    return (host.CapAdd ?? []).length === 0 && (host.CapDrop ?? []).some((name) => name.toUpperCase() === 'ALL')
  },
  '5.5 not privileged': ({ container }) => !container.HostConfig.Privileged,
  "5.6 none of the machine's own folders": ({ container }) =>
    !container.Mounts.some(({ Source }) => SENSITIVE.test(Source)),
  '5.7 no sshd': ({ container }) => !container.State.Running || !/\bsshd\b/.test(docker('top', container.Id)),
  '5.8 no privileged port': ({ container }) =>
    published(container).every(({ HostPort }) => HostPort === '' || Number(HostPort) > 1024),
  '5.9 only needed ports: 2380 is for members': ({ container }) => !container.HostConfig.PortBindings?.['2380/tcp'],
  '5.10 a network of its own': ({ container }) => container.HostConfig.NetworkMode !== 'host',
  '5.11 a limit of memory': ({ container }) => container.HostConfig.Memory > 0,
  '5.12 a limit and a share of CPU': ({ container: { HostConfig: host } }) => host.NanoCpus > 0 && host.CpuShares > 0,
  '5.13 a root that is read-only': ({ container }) => container.HostConfig.ReadonlyRootfs,
  '5.14 ports at a named address': ({ container }) => {
    return published(container).every(({ HostIp }) => !['', '0.0.0.0', '::'].includes(HostIp))
  },
  '5.15 restarts with an end': ({ container: { HostConfig: host } }) => {
    const { Name, MaximumRetryCount } = host.RestartPolicy
    return Name === 'on-failure' && MaximumRetryCount > 0 && MaximumRetryCount <= 5
  },
  '5.16 processes of its own': ({ container }) => container.HostConfig.PidMode !== 'host',
  '5.17 IPC of its own': ({ container }) => container.HostConfig.IpcMode !== 'host',
  '5.18 no devices': ({ container }) => (container.HostConfig.Devices ?? []).length === 0,
  '5.20 mounts of its own': ({ container }) => !container.Mounts.some(({ Propagation }) => /shared/.test(Propagation)),
  '5.21 a host name of its own': ({ container }) => container.HostConfig.UTSMode !== 'host',
  '5.22 seccomp': ({ options }) => !options.some((option) => /^seccomp[=:]unconfined$/.test(option)),
  '5.25 the usual cgroup': ({ container }) => container.HostConfig.CgroupParent === '',
  '5.26 no new privileges': ({ options }) => options.some((option) => /^no-new-privileges(:true)?$/.test(option)),
  '5.27 a health check that runs': ({ container: { Config, State } }) => {
    return State.Running ? State.Health !== undefined : !['NONE', undefined].includes(Config.Healthcheck?.Test[0])
  },
  '5.29 a limit of processes': ({ container }) => (container.HostConfig.PidsLimit ?? 0) > 0,
  '5.30 not the default bridge': ({ container }) => container.NetworkSettings.Networks['bridge'] === undefined,
  '5.31 users of its own': ({ container }) => container.HostConfig.UsernsMode !== 'host',
  "5.32 not the engine's socket": ({ container }) =>
    !container.Mounts.some(({ Source }) => /docker\.sock$/.test(Source)),
}

function docker(...words: readonly string[]): string {
  const { status, stdout, stderr } = spawnSync('docker', words, { encoding: 'utf8', maxBuffer: 2 ** 26 })
  if (status !== 0) throw new Error(`docker ${words.join(' ')}: ${stderr}`)
  return stdout
}

function published({ HostConfig }: Container) {
  return Object.values(HostConfig.PortBindings ?? {}).flat()
}

const listings = new Map<string, string>()
/** As `tar` lists them: modes first. */
function filesOf({ Id, Image }: Container): string {
  let list = listings.get(Image)
  if (list === undefined) {
    const command = 'docker export "$1" | tar --list --verbose --file -'
    list = spawnSync('sh', ['-c', command, 'sh', Id], { encoding: 'utf8', maxBuffer: 2 ** 28 }).stdout
    if (!list.includes(' etc/')) throw new Error(`the files of ${Id} cannot be listed`)
    listings.set(Image, list)
  }
  return list
}

const names = process.argv.slice(2)
if (names.length === 0) throw new Error('name the containers to look at')
const engine = JSON.parse(docker('info', '--format', '{{json .}}')) as Case['engine']
const broken = (JSON.parse(docker('inspect', ...names)) as readonly Container[]).flatMap((container) => {
  const [image] = JSON.parse(docker('image', 'inspect', container.Image)) as readonly { readonly Config: Config }[]
  const history = docker('history', '--no-trunc', '--format', '{{.CreatedBy}}', container.Image)
  const options = container.HostConfig.SecurityOpt ?? []
  const one: Case = { container, options, image: { Config: image?.Config ?? container.Config, history }, engine }
  return Object.entries(POINTS)
    .filter(([, holds]) => !holds(one))
    .map(([point]) => `${point}: not so for ${container.Name.slice(1)}`)
})
for (const line of broken) process.stdout.write(`${line}\n`)
process.stdout.write(`${names.length} containers, ${Object.keys(POINTS).length} points, ${broken.length} broken\n`)
process.exitCode = broken.length > 0 ? 1 : 0
