/**
 * Whether a cluster asks its clients who they are: what carries keys from one to another leaves users and roles behind, and says so.
 */
import type { MusterClient } from '../../../src/client/client.ts'
import { ClientError } from '../../../src/client/errors.ts'

/** False also where the server does not tell. @throws the signal's reason. */
export async function isAuthEnabled(client: MusterClient, signal: AbortSignal): Promise<boolean> {
  try {
    const { status, text } = await client.request('GET', '/v2/auth/enable', { signal })
    return status === 200 && /"enabled"\s*:\s*true/.test(text)
  } catch (error) {
    if (error instanceof ClientError) return false
    throw error
  }
}
