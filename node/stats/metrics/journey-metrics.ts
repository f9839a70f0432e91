// Names the metrics of HTTP journeys that the summary interprets, for both the clients that record them and the summary.

/** Counter of redirected requests, by `name` and destination (`to`). */
export const REDIRECTED = 'http_reqs_redirected';
/** Trend of the redirects that were followed, with the tags of http_req_duration. */
export const REDIRECT_DURATION = 'http_redirect_duration';
/** Rate of the captured lists of `forEach` that had no item, by `list`. */
export const EMPTY_LISTS = 'http_lists_empty';
/** Counter of the streams that succeeded but may be incomplete, by `name` and `end`. */
export const STREAM_ENDS = 'http_streams_suspect';
/** Gauge of a group's shared iterations that have not been started. */
export const ITERATIONS_LEFT = 'iterations_left';
/** Rate of the journeys that reached their end. Scripts may already use any name without the prefix for a metric of their own. */
export const JOURNEYS_COMPLETED = 'ep_journeys_completed';
/** Rate of the checked responses whose content was wrong, by `name`. */
export const CONTENT_FAILED = 'http_content_failed';

const LOGIN =
  /(?<![a-z])(log|sign)[-_]?(in|on)(?![a-z])|(?<![a-z])(sso|oauth2?|authorize|authenticate)(?![a-z])|\/auth(?![a-z])|session\/new/i;
export const isLoginPage = (url: string): boolean => LOGIN.test(url.replace(/[?#].*$/s, ''));

/** Tags a redirect to a login page at a point where the journey has already logged in. */
export const AFTER_LOGIN = { after: 'login' } as const;

export const SCRIPT_METRIC = {
  exceptions: 'script_exceptions',
  logLines: 'script_log_lines',
  mistakes: 'script_mistakes',
  namesDropped: 'script_names_dropped',
} as const;
/** The values of the tag `kind` of `script_mistakes`, with what is counted and the rest of the summary's note. */
export const SCRIPT_MISTAKES = {
  'short-sleep': ['sleep', "took a few milliseconds: for seconds, write user.sleep('1s')"],
  'unawaited-sleep': ['iteration', 'did not wait for user.sleep, which needs await'],
  'unawaited-request': ['iteration', 'did not wait for a request, which needs await'],
  'global-fetch': ['request', 'used the global fetch, whose latency and failures are not measured: write user.fetch'],
  'negative-value': ['negative value', 'of a Trend counted as 0'],
  'own-wait': ['user', 'had to be stopped while the script awaited a promise of its own, which may never settle'],
} as const;
/** The cause of a generator error that is an exception in a script. A colon and its location follow. */
export const SCRIPT_ERROR = 'script-error';
/** The cause of a generator error that is an exception in an endpoint plug-in, or a violation of its contract. */
export const PLUGIN_ERROR = 'plugin-error';

/** A healthy server sends these too (RFC 9110, 15.5), and tests provoke them. 408 reports a timeout. */
export const isClientError = (status: number): boolean => status >= 400 && status < 500 && status !== 408;
export const isRateLimit = (status: number): boolean => status === 429;
