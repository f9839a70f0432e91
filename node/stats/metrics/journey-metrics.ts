// Names the metrics of HTTP journeys that the summary interprets, for both the clients that record them and the summary.

/** Counter of redirected requests, by `name` and destination (`to`). */
export const REDIRECTED = 'http_reqs_redirected';
/** Gauge of a group's shared iterations that have not been started. */
export const ITERATIONS_LEFT = 'iterations_left';
/** Rate of the checked responses whose content was wrong, by `name`. */
export const CONTENT_FAILED = 'http_content_failed';

const LOGIN =
  /(?<![a-z])(log|sign)[-_]?(in|on)(?![a-z])|(?<![a-z])(sso|oauth2?|authorize|authenticate)(?![a-z])|\/auth(?![a-z])|session\/new/i;
export const isLoginPage = (url: string): boolean => LOGIN.test(url.replace(/[?#].*$/s, ''));

export const SCRIPT_METRIC = {
  exceptions: 'script_exceptions',
  logLines: 'script_log_lines',
  oddSleeps: 'script_odd_sleeps',
  namesDropped: 'script_names_dropped',
} as const;
/** The cause of a generator error that is an exception in a script. A colon and its location follow. */
export const SCRIPT_ERROR = 'script-error';
