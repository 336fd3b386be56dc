/** An undici interceptor that notes when a request gets its connection. Until then, nothing of it has been sent. */

import type { Dispatcher } from 'undici'

/** The `opaque` option of a request. */
export interface RequestProgress {
  isStarted: boolean
}

export const noteRequestStart: Dispatcher.DispatcherComposeInterceptor = (dispatch) => (options, handler) =>
  dispatch(options, {
    onRequestStart(controller, context) {
      const { opaque: progress } = options as Dispatcher.RequestOptions<RequestProgress>
      if (progress !== undefined) progress.isStarted = true
      handler.onRequestStart?.(controller, context)
    },
    onResponseStart: (...args) => handler.onResponseStart?.(...args),
    onResponseData: (...args) => handler.onResponseData?.(...args),
    onResponseEnd: (...args) => handler.onResponseEnd?.(...args),
    onResponseError: (...args) => handler.onResponseError?.(...args),
  })
