// Explains the error causes of the type `websocket`, for the reference.

import type { ErrorCauses } from '../../api/error-causes.ts';

export const ERROR_CAUSES: ErrorCauses = {
  'closed-1006, ...': 'The connection ended with this close code. 1006 means that there was no close frame.',
  'join-timeout': 'The endpoint had not joined within `joinTimeout`.',
  message: 'A message matched `failWhen`.',
  silent: 'No message or pong arrived within `idleTimeout`.',
  'no-pong': 'A ping had no pong when the next one was due.',
  'no-answer': 'A message got no response within `roundTrip.timeout`, or was overdue while later messages got responses.',
  unanswered: 'A response was overdue when the endpoint left.',
  'send-blocked': 'The connection no longer accepted data, so a message could not be sent.',
  'no-time': "`delivery.sentAt` did not find a timestamp of this run. One from the server's own clock cannot be compared.",
  'wrong-id-path': 'The responses contain the message ID, but not at `roundTrip.id`. This is an error of the generator.',
};
