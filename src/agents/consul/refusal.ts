/** Why the local agent refuses a request. `server/proxy/agent-routes.ts` turns the kind into Consul's status code. */

export type RefusalKind = 'invalid' | 'denied' | 'unknownService' | 'unknownCheck' | 'unavailable'

/** Consul's npm package shows a message only if it has fewer than 80 characters, so keep the common ones short. */
export class Refusal extends Error {
  readonly kind: RefusalKind

  constructor(kind: RefusalKind, message: string) {
    super(message)
    this.kind = kind
  }
}

const QUOTED_CHARS_MAX = 80

/** Quotes a caller's text for a message. */
export function quote(text: string): string {
  return JSON.stringify(text.slice(0, QUOTED_CHARS_MAX))
}
