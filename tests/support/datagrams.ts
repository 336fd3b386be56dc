/**
 * Collects the notifications that a service would send to systemd.
 *
 * Opens and closes the socket, which is implemented in `datagram-socket.ts`.
 */
import { onTestFinished } from 'vitest'
import { openDatagramSocket } from './datagram-socket.ts'

/** Listens at `name`, a path or `@` and an abstract name. Each call of the function gives what came since the last one. */
export function takeDatagrams(name: string): () => readonly string[] {
  const socket = openDatagramSocket(name)
  onTestFinished(() => socket.close())
  return () => socket.take()
}
