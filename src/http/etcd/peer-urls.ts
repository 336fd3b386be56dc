/**
 * Parses and validates the body of a request that adds or updates a member: `{"peerURLs":["http://host:port",…]}`.
 *
 * It does not check whether the URLs are already in use.
 */
import { tryParseJson } from '../../platform/schema.ts'
import { GO_STRINGS, goStruct } from './go-struct.ts'

/** The most URLs per member. More get status 400. etcd accepts any number, and replicates and lists them forever. */
const URLS_MAX = 64
/** A longer URL gets status 400. */
const URL_CHARS_MAX = 2048

const BODY = goStruct({ peerurls: GO_STRINGS })
/** etcd also accepts credentials, a query or a fragment, and then cannot reach the member. */
const ORIGIN = /^https?:\/\/[^\s\p{Cc}/?#@"\\`{}]+:\d+(?<path>\/.*)?$/isu

/** The sorted URLs, or the error message for a 400 response. */
export type PeerUrls = { readonly urls: readonly string[] } | { readonly fault: string }

/** @param text The decoded request body. */
export function parsePeerUrls(text: string): PeerUrls {
  const body = tryParseJson(BODY, text)
  if (body === undefined) return { fault: 'the body is not JSON of the form {"peerURLs":["http://host:port"]}' }
  const urls = body.peerurls?.map((url) => url.trim()) ?? []
  if (urls.length === 0) return { fault: 'no valid URLs given' }
  if (urls.length > URLS_MAX) return { fault: `too many URLs: a member has ${URLS_MAX} at most` }
  const fault = urls.map(validateUrl).find((one) => one !== undefined)
  return fault === undefined ? { urls: urls.sort() } : { fault }
}

function validateUrl(url: string): string | undefined {
  if (url.length > URL_CHARS_MAX) return `a URL has ${URL_CHARS_MAX} characters at most`
  if (!/^https?:/i.test(url)) return `URL scheme must be http, https, unix, or unixs: ${url}`
  const parts = ORIGIN.exec(url)?.groups
  if (parts?.['path'] !== undefined) return `URL must not contain a path: ${url}`
  return parts !== undefined && URL.canParse(url) ? undefined : `URL address does not have the form "host:port": ${url}`
}
