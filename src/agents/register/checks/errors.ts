/** The error for a health check that is not valid. */
import { RegisterError } from '../../../catalog/errors.ts'

export function badCheckError(message: string): RegisterError {
  return new RegisterError('MUSTER_REGISTER_BAD_SETTINGS', message)
}
