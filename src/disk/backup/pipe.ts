/**
 * Writes a snapshot to a pipe, a device or standard output, where no file can be renamed into place.
 *
 * The last chunk is withheld until the whole snapshot has been verified as a restore would verify it. So the output of a failed save is
 * never a valid snapshot. `streams.ts` recognizes such targets, and `save.ts` handles regular files.
 */

import { fstatSync, fsyncSync, writeFileSync } from 'node:fs'
import { open } from 'node:fs/promises'
import process from 'node:process'
import { assertNotYarnPnp } from '../../platform/plug-n-play.ts'
import { rebuildContents, type SnapshotContents } from './contents.ts'
import { isStandardOutput } from './streams.ts'

const STDOUT_FD = 1

/** The destination of the bytes. */
export interface StreamOutput {
  write(chunk: Buffer): Promise<void>
  /** Syncs what was written, where that is possible. */
  finish(): Promise<void>
  close(): Promise<void>
}

/** Opens a target for which `isStream` is true. Opening a named pipe waits for a reader. */
export async function openStreamOutput(target: string): Promise<StreamOutput> {
  if (isStandardOutput(target)) return standardOutput()
  assertNotYarnPnp()
  const out = await open(target, 'w', 0o600)
  return {
    write: (chunk) => out.writeFile(chunk),
    finish: async () => {
      const found = await out.stat()
      if (found.isFile() || found.isBlockDevice()) await out.sync()
    },
    close: () => out.close(),
  }
}

function standardOutput(): StreamOutput {
  const found = fstatSync(STDOUT_FD)
  const isPiped = found.isFIFO() || found.isSocket()
  return {
    write: async (chunk) => {
      // When redirected to a file, process.stdout does not report a short write caused by a full disk.
      if (!isPiped) return writeFileSync(STDOUT_FD, chunk)
      await new Promise<void>((resolve, reject) =>
        process.stdout.write(chunk, (error) => (error ? reject(error) : resolve())),
      )
    },
    finish: async () => {
      if (found.isFile() || found.isBlockDevice()) fsyncSync(STDOUT_FD)
    },
    close: async () => {},
  }
}

export interface PipeSnapshotOptions {
  readonly output: StreamOutput
  readonly bytes: AsyncIterable<Buffer>
  /** Called with the size of each received chunk. */
  readonly onBytes: (byteCount: number) => void
}

/** Forwards the bytes as fast as the output accepts them. @throws BackupError, or any error from `bytes` or the output. */
export async function pipeSnapshot({ output, bytes, onBytes }: PipeSnapshotOptions): Promise<SnapshotContents> {
  let withheld: Buffer | undefined
  async function* forwarded(): AsyncGenerator<Buffer, void, void> {
    for await (const chunk of bytes) {
      if (chunk.length === 0) continue
      if (withheld !== undefined) await output.write(withheld)
      withheld = chunk
      onBytes(chunk.length)
      yield chunk
    }
  }
  const contents = await rebuildContents('what the member sent', forwarded())
  if (withheld !== undefined) await output.write(withheld)
  await output.finish()
  return contents
}
