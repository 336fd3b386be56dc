/** The field that chooses which directory a page shows. */
import { segmentsOf } from '../pages/keys/paths.ts'
import { hrefOf, page } from '../state.ts'

export function DirectoryField({ path, title, class: name }: Readonly<Record<'path' | 'title' | 'class', string>>) {
  const open = (event: SubmitEvent): void => {
    event.preventDefault()
    const names = segmentsOf(String(new FormData(event.currentTarget as HTMLFormElement).get('directory')))
    // Without any segment, a page would open its default directory instead of the root.
    location.hash = hrefOf(page.value, names.length === 0 ? [''] : names)
  }
  return (
    <form class={name} onSubmit={open}>
      <label title={title}>
        Directory
        <input name="directory" defaultValue={path} />
      </label>
    </form>
  )
}
