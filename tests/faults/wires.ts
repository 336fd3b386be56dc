/**
 * Definitions shared by the network and its switch: addresses, and the state of each link.
 *
 * Members are numbered from 0. Each member is on two networks: clients reach it directly, and other members reach it through the switch.
 */

/** One direction between two members. */
export interface Wire {
  readonly isCut: boolean
  /** Some 20 % more or less for each frame, so frames overtake each other. */
  readonly delayMs: number
  /** The share of frames that are lost, 0 to 1. */
  readonly loss: number
}

/** `wires[from][to]`. */
export type Wires = readonly (readonly Wire[])[]

export const VXLAN_PORT = 4789

/** Where clients and the switch reach a member. */
export function wireAddress(member: number): string {
  return `10.77.${member + 1}.2`
}

/** The other end of that wire. */
export function hubAddress(member: number): string {
  return `10.77.${member + 1}.1`
}

/** Where the other members reach it. */
export function peerAddress(member: number): string {
  return `10.78.0.${member + 1}`
}

/** The member whose `wireAddress` this is. */
export function memberAt(address: string): number {
  return Number(address.split('.')[2]) - 1
}
