/**
 * Codecs that convert between typed values and stored text, with built-in ones for text and JSON.
 */
import { ClientError } from '../errors.ts'

/** Encodes and decodes values of one type. Its errors become `MUSTER_CLIENT_BAD_VALUE`. */
export interface Codec<T> {
  encode(value: T): string
  decode(text: string): T
}

/** Leaves text unchanged. */
export const textCodec: Codec<string> = { encode: (value) => value, decode: (text) => text }

/**
 * A codec for JSON.
 * @param schema Validates the parsed value and returns it, or throws, like the `parse` function of a schema library. Without it the type is
 * not checked.
 */
export function jsonCodec<T = unknown>(schema?: (value: unknown) => T): Codec<T> {
  return {
    encode: (value) => {
      const text = JSON.stringify(value) as string | undefined
      if (text === undefined) throw new TypeError('a value that JSON cannot represent')
      return text
    },
    decode: (text) => {
      const value = JSON.parse(text) as unknown
      return schema === undefined ? (value as T) : schema(value)
    },
  }
}

/** Encodes a value. @throws ClientError `MUSTER_CLIENT_BAD_VALUE`. */
export function encodeWith<T>(codec: Codec<T> | undefined, path: string, value: T): string {
  if (codec === undefined) return String(value)
  try {
    return codec.encode(value)
  } catch (error) {
    throw badValueError(`the value for ${path} cannot be written`, error)
  }
}

/** Decodes a value. @throws ClientError `MUSTER_CLIENT_BAD_VALUE`. */
export function decodeWith<T>(codec: Codec<T> | undefined, path: string, text: string): T {
  // Without a codec, the callers' overloads guarantee that T is string.
  if (codec === undefined) return text as T
  try {
    return codec.decode(text)
  } catch (error) {
    throw badValueError(`the value of ${path} is not what was expected`, error)
  }
}

function badValueError(what: string, cause: unknown): ClientError {
  const why = cause instanceof Error ? cause.message : String(cause)
  return new ClientError('MUSTER_CLIENT_BAD_VALUE', `${what}: ${why}`, { definite: true, retriable: false, cause })
}
