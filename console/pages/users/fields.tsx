/** The fields for a name and for a new password. */
import { AUTH_NAMES } from '../../../src/api.ts'

export interface NewPasswordProps {
  readonly label: string
  readonly isRequired: boolean
  /** The user name for the browser's password manager. Omit it if the name is typed in the same form. */
  readonly userName?: string
}

/** The fields `password` and `again` for entering a new password twice, since a typo would lock the user out. */
export function NewPasswordFields({ label, isRequired, userName }: NewPasswordProps) {
  return (
    <>
      {userName !== undefined && <input hidden autocomplete="username" value={userName} readOnly />}
      <label>
        {label} <input name="password" type="password" autocomplete="new-password" required={isRequired} />
      </label>
      <label>
        Repeat password <input name="again" type="password" autocomplete="new-password" required={isRequired} />
      </label>
    </>
  )
}

/** @throws Error if the API cannot take this name. */
export function readName(fields: FormData, kind: keyof typeof AUTH_NAMES): string {
  const name = String(fields.get('name')).trim()
  const { pattern, rule } = AUTH_NAMES[kind]
  if (!new RegExp(pattern, 'u').test(name)) throw new Error(`A name ${rule}. It cannot be “.” or “..”.`)
  return name
}

/** @returns The new password, or an empty string if none was typed. @throws Error when the two fields differ. */
export function readPassword(fields: FormData): string {
  const password = String(fields.get('password') ?? '')
  if (password !== String(fields.get('again') ?? '')) throw new Error('The two passwords differ.')
  return password
}
