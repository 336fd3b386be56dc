/** The dialog of a move, an import or a delete. It stays on the screen for as long as the job runs, and then shows how that ended. */
import { type ButtonHTMLAttributes, type ComponentChildren, render } from 'preact'
import { useEffect, useMemo } from 'preact/hooks'
import { closeDialog, Dialog, type DialogProps } from '../../parts/dialog.tsx'
import { useUnloadGuard } from '../../parts/hooks.ts'
import { Notice } from '../../parts/notice.tsx'
import { hrefOf } from '../../state.ts'
import { findInterruptedJob, Job, type Report } from './job.ts'
import { segmentsOf } from './paths.ts'

const LISTED_PATHS_MAX = 200

export interface JobDialogProps extends DialogProps {
  /** Resolves to undefined if there is nothing to tell, and the dialog closes. */
  readonly work: (job: Job) => Promise<Report | undefined>
  readonly button: ButtonHTMLAttributes<HTMLButtonElement>
}

export function JobDialog({ title, onClose, work, button, children }: JobDialogProps) {
  const job = useMemo(() => new Job(), [])
  // The browser's Back button and a login take the page away, even from under a modal dialog.
  useEffect(() => () => (job.isRunning.value ? showOverPage(title, job) : job.forget()), [])
  const submit = async (event: SubmitEvent): Promise<void> => {
    event.preventDefault()
    if (!job.isRunning.value && (await job.run(work))) onClose()
  }
  return (
    <JobView job={job} title={title} onClose={onClose} onSubmit={submit} button={button}>
      {children}
    </JobView>
  )
}

interface JobViewProps extends DialogProps {
  readonly job: Job
  readonly onSubmit?: (event: SubmitEvent) => void
  readonly button?: JobDialogProps['button']
}

function JobView({ job, title, onClose, onSubmit, button, children }: JobViewProps) {
  const [isRunning, progress, report] = [job.isRunning.value, job.progress.value, job.report.value]
  const canSubmit = button !== undefined && report === undefined
  useUnloadGuard(isRunning)
  return (
    <Dialog title={report?.title ?? title} onClose={onClose} isBusy={isRunning}>
      <form onSubmit={onSubmit} style={{ overflowWrap: 'anywhere' }}>
        {report === undefined ? children : <ReportView {...report} />}
        {job.errorMessage.value !== '' && <Notice kind="bad">{job.errorMessage.value}</Notice>}
        {progress !== undefined && (
          <>
            <Notice kind="warn">
              {progress.verb} key by key. Keep this tab open until it is done, or choose Stop.
            </Notice>
            <progress value={progress.done} max={progress.total} aria-label="Done so far" />
          </>
        )}
        <div class="buttons">
          <button type="button" onClick={({ currentTarget }) => (isRunning ? job.stop() : closeDialog(currentTarget))}>
            {isRunning ? 'Stop' : canSubmit ? 'Cancel' : 'Close'}
          </button>
          {canSubmit && <button type="submit" class="main" {...button} disabled={isRunning || button.disabled} />}
        </div>
      </form>
    </Dialog>
  )
}

function ReportView({ summary, lists }: Report) {
  const link = (path: string) => (
    <a href={hrefOf('keys', segmentsOf(path))} onClick={({ currentTarget }) => closeDialog(currentTarget)}>
      {path}
    </a>
  )
  return (
    <>
      <p>{summary}</p>
      {lists.map(
        ([heading, paths]) => paths.length > 0 && <PathList heading={heading} items={paths.toSorted()} show={link} />,
      )}
    </>
  )
}

export function PathList<T>(props: { heading: string; items: readonly T[]; show: (item: T) => ComponentChildren }) {
  const rest = props.items.length - LISTED_PATHS_MAX
  return (
    <div>
      <p>{props.heading}</p>
      <ul class="kept" aria-label={props.heading}>
        {props.items.slice(0, LISTED_PATHS_MAX).map((item) => (
          <li>{props.show(item)}</li>
        ))}
        {rest > 0 && <li>and {rest.toLocaleString('en')} more</li>}
      </ul>
    </div>
  )
}

/** Shows a job outside of any page. */
function showOverPage(title: string, job: Job): void {
  const host = document.body.appendChild(document.createElement('div'))
  const close = (): void => {
    job.forget()
    render(null, host)
    host.remove()
  }
  const Done = () => (job.isRunning.value || job.errorMessage.value !== '' ? null : <p>Done.</p>)
  render(
    <JobView job={job} title={title} onClose={close}>
      <Done />
    </JobView>,
    host,
  )
}

const interrupted = findInterruptedJob()
if (interrupted !== undefined) showOverPage('Not finished', interrupted)
