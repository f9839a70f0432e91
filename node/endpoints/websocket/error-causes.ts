// Explains the error causes of the type `websocket`, for the reference.

import type { ErrorCauses } from '../../api/error-causes.ts';

export const ERROR_CAUSES: ErrorCauses = {
  'closed-1006, ...': 'The connection ended with this close code. 1006 means that there was no close frame.',
  'join-timeout': 'The endpoint had not joined within `joinTimeout`.',
  message: 'A message matched `failWhen`.',
  silent: 'No message or pong arrived within `idleTimeout`.',
  'not-sockjs': 'The server has no SockJS service at `url`: `/info` is missing, or a session did not start with the open frame.',
  'not-socket-io': 'With `transports`, a session did not start with the open packet of Socket.IO 3 or later.',
  'no-transport': 'The SockJS server has disabled WebSocket, and `transports` allows nothing else.',
  'transport-timeout': 'The last SockJS transport did not open in the time that sockjs-client allows. See `transportTimeout`.',
  'heartbeat-timeout':
    'Neither a heartbeat nor a message arrived in time. For SockJS, see `heartbeatTimeout`. A Socket.IO server sets the time.',
  'session-lost':
    'A request of an HTTP transport reached a server that does not know the session. Either the load balancer has no sticky ' +
    'sessions, or the server has restarted or expired the session.',
  'no-pong': 'A ping had no pong when the next one was due.',
  'no-answer': 'A message got no response within `roundTrip.timeout`, or was overdue while later messages got responses.',
  unanswered: 'A response was overdue when the endpoint left.',
  'send-blocked': 'The connection no longer accepted data, so a message could not be sent.',
  'no-time': "`delivery.sentAt` did not find a timestamp of this run. One from the server's own clock cannot be compared.",
  'wrong-id-path': 'The responses contain the message ID, but not at `roundTrip.id`. This is an error of the generator.',
};
