/**
 * A process that acts as the network switch between members. It forwards, delays or drops every Ethernet frame.
 *
 * Frames arrive as VXLAN datagrams, so the members' kernels do the rest. TCP retransmissions and timeouts are real, and no kernel module
 * for delay and loss is needed. `network.ts` starts this process and sends it the state of the links.
 */
import { createSocket } from 'node:dgram'
import { memberAt, VXLAN_PORT, type Wires, wireAddress } from './wires.ts'

/** Before the frame in a datagram. */
const VXLAN_HEADER_BYTES = 8
/** Frames that wait at once; of more, the new ones are lost, as in any switch. */
const WAITING_MAX = 20_000

let wires: Wires = []
let waiting = 0
const socket = createSocket('udp4')

/** The members that a frame is for, from its first six bytes: their MAC addresses end in their number. */
function receivers(datagram: Buffer, from: number): readonly number[] {
  const isForAll = ((datagram[VXLAN_HEADER_BYTES] ?? 0) & 1) === 1
  if (!isForAll) return [(datagram[VXLAN_HEADER_BYTES + 5] ?? 0) - 1]
  return wires.flatMap((_, to) => (to === from ? [] : [to]))
}

socket.on('message', (datagram, { address }) => {
  const from = memberAt(address)
  for (const to of receivers(datagram, from)) {
    const wire = wires[from]?.[to]
    if (wire === undefined || wire.isCut || Math.random() < wire.loss) continue
    const pass = (): void => socket.send(datagram, VXLAN_PORT, wireAddress(to))
    if (wire.delayMs === 0) {
      pass()
      continue
    }
    if (waiting >= WAITING_MAX) continue
    waiting++
    const delayMs = wire.delayMs * (0.8 + 0.4 * Math.random())
    setTimeout(() => {
      waiting--
      pass()
    }, delayMs)
  }
})
process.on('message', (news: Wires) => {
  wires = news
})
process.on('disconnect', () => process.exit())
socket.bind(VXLAN_PORT, () => process.send?.('ready'))
