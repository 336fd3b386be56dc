/** Maps peer URLs to listeners. An http and an https URL may share a peer port, so that a running cluster can move to TLS. */

/** One entry for each listener that these URLs need. */
export function listenersFor(
  urls: readonly URL[],
): readonly { readonly url: URL; readonly alsoAcceptsHttp: boolean }[] {
  return urls.flatMap((url) => {
    const isShared =
      Number(url.port) > 0 && urls.some(({ host, protocol }) => host === url.host && protocol !== url.protocol)
    return isShared && url.protocol === 'http:' ? [] : { url, alsoAcceptsHttp: isShared }
  })
}
