/** Renders the templates of `muster run --confdir`. This module is loaded only if there are templates, to save memory. */
import process from 'node:process'
import { RenderAgent } from '../render/agent.ts'
import { type ResourceDirectory, readDirectory } from '../render/directory.ts'
import { RenderError } from '../render/errors.ts'
import type { FeedSource } from '../render/feed.ts'
import { targetsChild } from '../render/reload.ts'
import { SYSTEM_RESOLVER } from '../render/system-resolver.ts'
import { findLivePath } from '../rollout/versioned-keys.ts'
import type { ConfigurationOptions, ProgramConfiguration } from './configuration.ts'

/**
 * @param live Paths that bypass rollouts, in addition to service instances. @throws RenderError if the program could not run safely with
 * the templates.
 */
export function readTemplates(directory: string, live: readonly string[], hasReloadSignal: boolean): ResourceDirectory {
  const found = readDirectory({ directory, prefix: '', wait: undefined, hasCommand: true })
  if (found.broken[0] !== undefined) throw found.broken[0].error
  for (const { name, keys, reload } of found.resources) {
    const path = findLivePath(keys, live)
    if (path === undefined || hasReloadSignal || reload.signal !== undefined || !targetsChild(reload)) continue
    throw new RenderError(
      'MUSTER_RENDER_CONFIG',
      `${name} follows ${path}, so a change would restart all copies at once: give --reload-signal, or a reload_cmd`,
    )
  }
  return found
}

/** Keeps the files up to date until the program ends. */
export function followTemplates(
  directory: ResourceDirectory,
  source: FeedSource,
  configuration: ProgramConfiguration,
  { supervisor, prefixes, hasLogin, cache, log }: ConfigurationOptions,
): Promise<void> {
  const agent = new RenderAgent({
    source,
    cache,
    log,
    rolloutGate: configuration,
    extraPaths: prefixes,
    load: () => directory,
    settings: {
      isInGroup: true,
      hasLogin,
      noop: false,
      syncOnly: false,
      keepStageFile: false,
      host: { env: process.env, nowMs: Date.now, resolver: SYSTEM_RESOLVER, utc: false },
      reloadPorts: { notifyChild: (signal) => configuration.fileChanged(signal), env: process.env },
      log,
    },
  })
  void agent.ready.then(() => configuration.filesReady())
  return agent.follow(supervisor.shutdownSignal)
}
