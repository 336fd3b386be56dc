/**
 * A network in which each member has its own namespace, and whose links can be cut, delayed or made to drop frames.
 *
 * Manages the namespaces, the devices, the switch process and the state of every link. Runs inside the private namespaces that
 * `faults.long.test.ts` creates, so everything is removed with them however the run ends.
 */
import { type ChildProcess, execFileSync, fork } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { hubAddress, peerAddress, VXLAN_PORT, type Wire, type Wires, wireAddress } from './wires.ts'

const GOOD: Wire = { isCut: false, delayMs: 0, loss: 0 }

/** The namespace of a member, for `ip netns exec`. */
export function namespaceOf(member: number): string {
  return `m${member + 1}`
}

export class Network {
  readonly #size: number
  readonly #switch: ChildProcess
  #wires: Wires

  private constructor(size: number, switchProcess: ChildProcess) {
    this.#size = size
    this.#switch = switchProcess
    this.#wires = []
    this.heal()
  }

  static async lay(size: number): Promise<Network> {
    ip('link set lo up')
    for (let member = 0; member < size; member++) layMember(member)
    const switchProcess = fork(join(import.meta.dirname, 'switch.ts'))
    await once(switchProcess, 'message')
    return new Network(size, switchProcess)
  }

  /** Sets every wire anew; what `change` says nothing of is good. */
  set(change: (from: number, to: number) => Partial<Wire> | undefined): void {
    const numbers = Array.from({ length: this.#size }, (_, member) => member)
    this.#wires = numbers.map((from) => numbers.map((to) => ({ ...GOOD, ...change(from, to) })))
    this.#switch.send(this.#wires)
  }

  heal(): void {
    this.set(() => undefined)
  }
}

/** A wire from here to the member, and over it a device whose frames all go to the switch. */
function layMember(member: number): void {
  const space = namespaceOf(member)
  const hub = `hub${member + 1}`
  ip(`netns add ${space}`)
  ip(`link add ${hub} type veth peer name wire netns ${space}`)
  ip(`address add ${hubAddress(member)}/24 dev ${hub}`)
  ip(`link set ${hub} up`)
  ip(`-n ${space} link set lo up`)
  ip(`-n ${space} address add ${wireAddress(member)}/24 dev wire`)
  ip(`-n ${space} link set wire up`)
  const mac = `02:00:00:00:00:${(member + 1).toString(16).padStart(2, '0')}`
  const vxlan = `type vxlan id 1 remote ${hubAddress(member)} dstport ${VXLAN_PORT} dev wire nolearning`
  ip(`-n ${space} link add peers address ${mac} ${vxlan}`)
  // The kernel leaves checksums to the hardware, and there is none behind this device.
  ip(`netns exec ${space} ethtool -K peers tx off`)
  ip(`-n ${space} address add ${peerAddress(member)}/24 dev peers`)
  ip(`-n ${space} link set peers up`)
}

function ip(words: string): void {
  execFileSync('ip', words.split(' '), { stdio: ['ignore', 'ignore', 'inherit'] })
}
