/**
 * Builds the reason that is published to the group when settings cannot be applied. The error itself may quote the settings, so it appears
 * only in the log.
 */
import { type Diagnosis, type PublicReason, publicReason, trustedReason } from '../../platform/public-reason.ts'
import type { KeyConsumer } from '../feeds/key-source.ts'

const GENERIC_REASON = publicReason`the settings cannot be applied`
const REASON_BY_CODE: ReadonlyMap<string | undefined, PublicReason> = new Map([
  ['MUSTER_RENDER_CHECK', publicReason`check_cmd failed`],
  ['MUSTER_RENDER_RELOAD', publicReason`the reload failed`],
  ['MUSTER_RENDER_WRITE', publicReason`the file cannot be written`],
  ['MUSTER_RENDER_KEY_MISSING', publicReason`a key is missing`],
  ['MUSTER_TEMPLATE_SYNTAX', publicReason`the template has a syntax error`],
  ['MUSTER_TEMPLATE_FAILED', publicReason`the template failed`],
])

export function diagnosisOf({ problem, failedTemplate: template }: KeyConsumer): Diagnosis | undefined {
  if (problem === undefined) return undefined
  const what = template
    ? publicReason`${trustedReason(template.name)}: ${REASON_BY_CODE.get(template.code) ?? GENERIC_REASON}`
    : GENERIC_REASON
  return { reason: publicReason`${what}; see the log of that copy`, output: problem }
}
