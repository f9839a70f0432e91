// Explains the error causes of the type `sipp`, for the reference.

import type { ErrorCauses } from '../../api/error-causes.ts';

export const ERROR_CAUSES: ErrorCauses = {
  timeout: 'SIPp reached its limit of UDP retransmissions.',
  'receive-timeout, send-timeout': 'A message was not received or sent in time.',
  'unexpected-message': 'SIPp received a message that its scenario does not expect.',
  'check-failed': 'A regular expression, test or string comparison of the scenario failed.',
  'rejected, congestion, command-not-sent': 'SIPp counted the call as FailedCallRejected, FailedOutboundCongestion or FailedCmdNotSent.',
  'connect-refused, reset, unreachable, dns': 'The connection failed. SIPp exits with 255 when it loses its TCP connection.',
  'simulator-not-started, simulator-silent':
    'SIPp did not start, or did not write its statistics in time. This is an error of the generator.',
  'simulator-crashed':
    'SIPp exited abnormally, for example with 1 and no failed calls because the XML, CSV ' +
    'or arguments are invalid. This is an error of the generator.',
};
