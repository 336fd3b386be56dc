/** Helpers to copy text to the clipboard and to download it as a file. */
import { type ClusterTarget, loginOf } from '../../api/http.ts'
import { keyPath } from '../../api/keys.ts'

export async function copyText(text: string): Promise<void> {
  // The clipboard API is available only on https and localhost. Most consoles are served over plain http from another host.
  if (isSecureContext) {
    await navigator.clipboard.writeText(text)
    return
  }
  const field = document.createElement('textarea')
  field.value = text
  field.className = 'offscreen'
  document.body.append(field)
  field.select()
  const isDone = document.execCommand('copy')
  field.remove()
  if (!isDone) throw new Error('The browser does not let this page copy. Select the text and copy it yourself.')
}

/** Builds a curl command that reads a key. It includes the user name but not the password, for which curl prompts. */
export function curlCommand(cluster: ClusterTarget, path: string): string {
  // encodeURIComponent does not escape apostrophes, which would end the shell quoting.
  const url = new URL(cluster.base + keyPath(path), location.origin).href.replaceAll("'", '%27')
  const user = loginOf(cluster)?.replace(/:.*/s, '')
  return `curl ${user === undefined ? '' : `-u '${user.replaceAll("'", "'\\''")}' `}'${url}'`
}

export function download(name: string, text: string, type: string): void {
  const url = URL.createObjectURL(new Blob([text], { type }))
  const link = document.createElement('a')
  link.href = url
  link.download = name.slice(0, 100)
  link.click()
  URL.revokeObjectURL(url)
}
