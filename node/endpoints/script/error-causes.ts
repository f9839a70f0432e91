// Explains the error causes of the type `script`, for the reference.

import type { ErrorCauses } from '../../api/error-causes.ts';

export const ERROR_CAUSES: ErrorCauses = {
  'script-error:FILE:LINE': 'The script threw an exception that no failure of the target explains. The run fails (exit 107).',
  'ended-early': 'The session of a client ended before what the script was waiting for.',
  'data-timeout': 'A wait on a data channel timed out.',
};
