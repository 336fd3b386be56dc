/** Links to the paths that a user may read, for users who may not read everything that a page shows by default. */
import { hrefOf } from '../state.ts'

export function ReadablePaths({ page, paths }: { readonly page: string; readonly paths: readonly string[] }) {
  if (paths.length === 0) return null
  return (
    <nav class="readable" aria-label="Paths that you may read">
      <span class="quiet">You may read</span>
      {paths.map((path) => (
        <a key={path} href={hrefOf(page, path.split('/').filter(Boolean))}>
          <bdi>{path}</bdi>
        </a>
      ))}
    </nav>
  )
}
