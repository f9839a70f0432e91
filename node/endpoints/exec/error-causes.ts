// Explains the error causes of the type `exec`, for the reference.

import type { ErrorCauses } from '../../api/error-causes.ts';

export const ERROR_CAUSES: ErrorCauses = {
  'simulator-crashed, simulator-not-started': 'The program exited before it was asked to, or did not start.',
  'simulator-garbage':
    'A line is not valid JSON, has an unknown type, has missing or unknown fields, is longer ' +
    'than `lineBytesMax`, or reports a stream that was not declared.',
  'simulator-unknown-metric': 'A metric or tag is not declared in the scenario, or a value has the wrong type.',
  'simulator-silent': 'The program did not send `ready` within `startTimeout`, or sent nothing within `heartbeat`.',
  'simulator-flood': 'The program exceeded `linesPerSecondMax`.',
  'simulator-overstayed': 'The program did not send `done` within the grace period.',
};
