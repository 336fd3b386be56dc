/** Tests how the open file limit is divided, so that clients cannot use up the descriptors that the member needs. */
import { describe, expect, test } from 'vitest'
import { dnsFilesMax } from '../../../src/agents/dns/server.ts'
import { resolveDnsSettings } from '../../../src/agents/dns/settings.ts'
import { openFilesMax } from '../../../src/platform/supervisor/open-files-limit.ts'
import {
  allocateOpenFiles,
  type FileDemand,
  RESERVED_FILES,
  warnIfFewConnections,
} from '../../../src/server/start/open-files.ts'

const wanted = (filesMax: number, more: Partial<FileDemand> = {}): FileDemand => ({
  ...{
    filesMax,
    clientConnections: 20_000,
    metricsConnections: 64,
    peerConnections: 256,
    peerUrlCount: 2,
    dnsFiles: 0,
  },
  ...more,
})

describe('open file budget', () => {
  test.each([Number.POSITIVE_INFINITY, 1_048_576, 20_000 + 64 + 512 + RESERVED_FILES])(
    'keeps the configured connection limits when the file limit is high enough (%d)',
    (filesMax) => {
      expect(allocateOpenFiles(wanted(filesMax))).toMatchObject({
        ...{ clientConnections: 20_000, metricsConnections: 64, peerConnections: 256 },
      })
    },
  )

  test('never exceeds a low file limit, and gives clients the largest share', () => {
    for (let filesMax = 256; filesMax < 20_704; filesMax += 13) {
      for (const peerUrls of [1, 2, 3]) {
        const share = allocateOpenFiles(wanted(filesMax, { peerUrlCount: peerUrls }))
        const sum =
          share.clientConnections + share.metricsConnections + share.peerConnections * peerUrls + RESERVED_FILES
        expect(sum).toBeLessThanOrEqual(filesMax)
        expect(share.clientConnections).toBeGreaterThanOrEqual(16)
      }
    }
    expect(allocateOpenFiles(wanted(512))).toMatchObject({
      ...{ clientConnections: 272, metricsConnections: 16, peerConnections: 48 },
    })
  })

  test('reserves file descriptors for the DNS server', () => {
    const { listen, forward } = resolveDnsSettings({ listen: '127.0.0.1,10.0.0.1', forward: '10.0.0.2' })
    const dnsFiles = dnsFilesMax({ listen, forward })
    expect(dnsFiles).toBeGreaterThan(dnsFilesMax({ listen, forward: [] }))
    expect(allocateOpenFiles(wanted(2_048, { dnsFiles }))).toMatchObject({
      ...allocateOpenFiles(wanted(2_048 - dnsFiles)),
      filesMax: 2_048,
    })
  })

  test('rejects a file limit that is too low, naming the actual and the required number', () => {
    expect(() => allocateOpenFiles(wanted(150))).toThrow(
      expect.objectContaining({
        code: 'MUSTER_FEW_OPEN_FILES',
        message: expect.stringMatching(
          /may have 150 files open, and a member needs 192 at the least; raise "ulimit -n"/,
        ),
      }),
    )
    expect(allocateOpenFiles(wanted(192)).clientConnections).toBe(16)
  })

  test('warns only when the file limit reduces client connections substantially', () => {
    const said = (filesMax: number): readonly string[] => {
      const levels: string[] = []
      const note = (level: string) => (): void => void levels.push(level)
      const log = { debug: note('debug'), info: note('info'), warn: note('warn'), error: note('error') }
      warnIfFewConnections(allocateOpenFiles(wanted(filesMax)), { maxConnections: 20_000 }, log)
      return levels
    }
    expect(said(1_048_576)).toEqual([])
    expect(said(20_000)).toEqual([])
    expect(said(4_096)).toEqual(['warn'])
    expect(said(1_024)).toEqual(['warn'])
  })

  test('reads the soft open file limit of the process', () => {
    const report = process.report.getReport() as { userLimits?: { open_files?: { soft?: number } } }
    const soft = report.userLimits?.open_files?.soft
    expect(openFilesMax()).toBe(typeof soft === 'number' ? soft : Number.POSITIVE_INFINITY)
  })
})
