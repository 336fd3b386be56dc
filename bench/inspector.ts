/** A minimal client of the Node.js inspector protocol, for profiling. It supports method calls but not events. */
import type { BenchMember } from './cluster.ts'

/** The Node.js arguments that enable the inspector in a member. */
export const INSPECTOR_ARGS = ['--inspect=127.0.0.1:0'] as const

interface InspectorResponse {
  readonly id?: number
  readonly result?: unknown
  readonly error?: { readonly message: string }
}

/** One connection to the inspector of a process. */
export class Inspector {
  readonly #socket: WebSocket
  readonly #pendingCalls = new Map<number, { resolve: (result: unknown) => void; reject: (error: Error) => void }>()
  #lastCallId = 0

  private constructor(socket: WebSocket) {
    this.#socket = socket
    socket.addEventListener('message', ({ data }) => this.#receive(JSON.parse(String(data)) as InspectorResponse))
    socket.addEventListener('close', () => {
      for (const { reject } of this.#pendingCalls.values()) reject(new Error('the inspector closed the connection'))
    })
  }

  private static async connect(url: string): Promise<Inspector> {
    const socket = new WebSocket(url)
    await new Promise<void>((resolve, reject) => {
      socket.addEventListener('open', () => resolve(), { once: true })
      socket.addEventListener('error', () => reject(new Error(`no inspector at ${url}`)), { once: true })
    })
    return new Inspector(socket)
  }

  /** Connects to a member that was started with `INSPECTOR_ARGS`. */
  static async attach(member: BenchMember): Promise<Inspector> {
    const url = /^Debugger listening on (ws:\S+)/m.exec(member.errorOutput())?.[1]
    if (url === undefined) throw new Error(`${member.options.name} did not say where its inspector listens`)
    return Inspector.connect(url)
  }

  /** Calls a method of the protocol and returns its result. */
  call(method: string, params: Readonly<Record<string, unknown>> = {}): Promise<unknown> {
    const id = ++this.#lastCallId
    return new Promise((resolve, reject) => {
      this.#pendingCalls.set(id, { resolve, reject })
      this.#socket.send(JSON.stringify({ id, method, params }))
    })
  }

  close(): void {
    this.#socket.close()
  }

  #receive({ id, result, error }: InspectorResponse): void {
    const call = id === undefined ? undefined : this.#pendingCalls.get(id)
    if (id === undefined || call === undefined) return
    this.#pendingCalls.delete(id)
    if (error === undefined) call.resolve(result)
    else call.reject(new Error(error.message))
  }
}
