/** The dialog that imports a file. It shows the paths first, and proposes the directory that the file was exported from. */

import { useSignal } from '@preact/signals'
import { useRef } from 'preact/hooks'
import { describeError } from '../../api/messages.ts'
import { boundTo, VERBATIM } from '../../parts/hooks.ts'
import { Notice } from '../../parts/notice.tsx'
import { type ExportFile, isProtected, placeNodes, readExportFile, refuseExposure } from './export-file.ts'
import { importFile } from './import.ts'
import type { Job } from './job.ts'
import { JobDialog, PathList } from './job-dialog.tsx'
import { pathOf, segmentsOf, validatePath } from './paths.ts'
import type { KeyDialogProps } from './session.ts'
import type { NodeContent } from './single-changes.ts'
import { leavesOf, plural } from './subtree.ts'

export function ImportDialog({ session, directory, onClose }: KeyDialogProps) {
  const chosen = useSignal<ExportFile | undefined>(undefined)
  const fileError = useSignal('')
  const destination = useSignal(directory)
  const replaces = useRef<HTMLInputElement>(null)
  const allowsPublic = useRef<HTMLInputElement>(null)
  const choose = async (file: File | undefined): Promise<void> => {
    chosen.value = undefined
    fileError.value = ''
    try {
      chosen.value = file && (await readExportFile(file))
      destination.value = chosen.value?.header?.prefix ?? directory
    } catch (error) {
      fileError.value = describeError(error)
    }
  }
  const file = chosen.value
  const to = pathOf(segmentsOf(destination.value))
  const { nodes, expired } = placeNodes(file ?? { nodes: [] }, to)
  const pathError = nodes.map(({ key }) => validatePath(key)).find((error) => error !== undefined)
  const problem =
    file === undefined ? fileError.value : nodes.length === 0 ? 'This file has nothing to import.' : pathError
  const keys = leavesOf(nodes).length
  const button = {
    disabled: file === undefined || problem !== undefined,
    children: keys === 0 ? 'Import' : `Import ${plural(keys, 'key', 'keys')}`,
  }
  const work = async (job: Job) => {
    if (file === undefined) return undefined
    if (allowsPublic.current?.checked !== true) await refuseExposure(session.cluster, file, to)
    return importFile(session.cluster, job, file, to, replaces.current?.checked === true)
  }
  return (
    <JobDialog title="Import keys" onClose={onClose} work={work} button={button}>
      <label>
        JSON file from Export, or from muster export
        <input
          type="file"
          accept=".jsonl,.json"
          required
          onChange={({ currentTarget }) => choose(currentTarget.files?.[0])}
        />
      </label>
      {file !== undefined && (
        <>
          <label>
            Import into
            <input {...boundTo(destination)} required {...VERBATIM} />
          </label>
          <p class="quiet">
            {file.header
              ? `Exported from ${file.header.prefix}.`
              : 'This file does not name its directory, so check the paths.'}
            {file.header?.hidden === false && ' It may lack hidden keys.'}
          </p>
          {nodes.length > 0 && <PathList heading="Paths to import:" items={nodes} show={describeNode} />}
        </>
      )}
      {expired > 0 && (
        <Notice kind="warn">Left out: {plural(expired, 'entry has', 'entries have')} expired since the export.</Notice>
      )}
      <label class="check">
        <input type="checkbox" ref={replaces} />
        Replace values that differ, and their TTLs
      </label>
      {file !== undefined && isProtected(file) && (
        <label class="check">
          <input type="checkbox" ref={allowsPublic} />
          Import even if guests can read the keys
        </label>
      )}
      {problem && <Notice kind="bad">{problem}</Notice>}
    </JobDialog>
  )
}

function describeNode({ key, dir, ttl }: NodeContent) {
  return (
    <>
      <code>{dir === true ? `${key}/` : key}</code>
      {ttl !== undefined && <span class="quiet"> TTL {ttl.toLocaleString('en')} s</span>}
    </>
  )
}
