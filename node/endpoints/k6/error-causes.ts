// Explains the error causes of the type `k6`, for the reference.

import type { ErrorCauses } from '../../api/error-causes.ts';

export const ERROR_CAUSES: ErrorCauses = {
  'connect-failed': 'A WebSocket handshake failed without a status.',
  unanswered: 'The end of the test interrupted a request after its whole segment had had no response for 5 s.',
  'script-failed':
    'The script called `fail()`, could not parse a response as JSON, or threw after a ' +
    'failed request or check. This is an error of the target.',
  'script-error':
    'The script threw more exceptions than its requests and checks had failures. The run is tainted, ' +
    'unless the target had errors too and the run fails with exit 99.',
  'hook-threw': '`setup()` or `teardown()` threw after a failure of the target (exit 107).',
  'hook-aborted': '`setup()` or `teardown()` called `test.abort()` after a failure of the target (exit 108).',
  'dropped-iterations':
    'k6 dropped iterations. This is an error of the target if the time spent waiting for it would ' +
    'have sufficed to run them, or if requests timed out or hung. Otherwise, the run is tainted. ' +
    'With a threshold on `dropped_iterations`, only that decides.',
  'negative-value': 'A trend had negative values, which count as 0, and that could change the result of a threshold. The run is tainted.',
  'target-refused': 'A request went to an address outside the targets. Its segment stops, and the run is tainted.',
  'segment-lost': 'A node or worker was lost, so the rest of its segment was not run. The run is tainted.',
  'test-aborted': 'The script called `test.abort()` or `test.fail()`. All segments stop (exit 108).',
  'simulator-crashed': 'k6 crashed or was killed. The run fails.',
};
