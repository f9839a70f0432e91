// Explains the error causes of the type `browser`, for the reference.

import type { ErrorCauses } from '../../api/error-causes.ts';

export const ERROR_CAUSES: ErrorCauses = {
  'step-failed:NAME': 'A step timed out, or the script threw an exception.',
  'page-error': 'The page had an uncaught exception.',
  'status-404, connect-refused, reset, tls, ...': 'A request of the page failed.',
  'ice-failed, dtls-failed, consent-expired': 'A peer connection could not be established or was lost.',
  'target-refused': 'The page itself, or every ICE candidate, is outside the targets. This is an error of the generator.',
  'invalid-selector, script-error': 'A step or the script is invalid. This is an error of the generator.',
  'browser-not-started, browser-crashed': 'Chromium failed. The next session restarts it. This is an error of the generator.',
};
