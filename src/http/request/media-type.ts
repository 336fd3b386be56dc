/** The `Content-Type` of a request body: is it a form, something else, or malformed? */
import { MIMEType } from 'node:util'

/** The kind of a request body. `fault` is the error message for a malformed Content-Type. */
export type BodyType = 'form' | 'other' | { readonly fault: string }

/** The content type of a form, exactly as nearly all clients send it. */
export const FORM = 'application/x-www-form-urlencoded'

/** @param header The header's value; empty when there was none. */
export function bodyType(header: string): BodyType {
  if (header === FORM) return 'form'
  // etcd accepts a type without a subtype.
  if (/^[\w-]*$/.test(header)) return 'other'
  try {
    return new MIMEType(header).essence === FORM ? 'form' : 'other'
  } catch {
    return { fault: `mime: the Content-Type is malformed; use ${FORM}` }
  }
}
