/** Reads the templates of `muster run --confdir`. This module is loaded only if there are templates, to save memory. */
import { type ResourceDirectory, readDirectory } from '../render/directory.ts'
import { RenderError } from '../render/errors.ts'
import { targetsChild } from '../render/reload.ts'
import { findLivePath } from '../rollout/versioned-keys.ts'

/**
 * @param live Paths that bypass rollouts, in addition to service instances. @throws RenderError if the program could not run safely with
 * the templates.
 */
export function readTemplates(directory: string, live: readonly string[], allowsLiveKeys: boolean): ResourceDirectory {
  const found = readDirectory({ directory, prefix: '', wait: undefined, hasCommand: true })
  if (found.broken[0] !== undefined) throw found.broken[0].error
  for (const { name, keys, reload } of found.resources) {
    const path = findLivePath(keys, live)
    if (path === undefined || allowsLiveKeys || reload.signal !== undefined || !targetsChild(reload)) continue
    throw new RenderError(
      'MUSTER_RENDER_CONFIG',
      `${name} follows ${path}, so a change would restart all copies at once: give --reload-signal, or a reload_cmd`,
    )
  }
  return found
}
