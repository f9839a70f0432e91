// Explains the error causes of the type `h323`, for the reference.

import type { ErrorCauses } from '../../api/error-causes.ts';

export const ERROR_CAUSES: ErrorCauses = {
  'busy, declined, not-found, unavailable, no-bandwidth, no-common-codec, rejected':
    'The peer or the gatekeeper rejected the call before it was answered. A gatekeeper that has run out of ' +
    'bandwidth usually responds with `requestDenied`, which is reported as `rejected`.',
  'timeout, unanswered': 'No response of any kind arrived within the time limit, or before the endpoint left.',
  'no-answer': 'The call was not answered within `answerTimeout`, or within 95% of it when the endpoint left.',
  'connect-refused, connect-timeout, reset':
    'Nothing is listening on the port, a firewall blocks it, or the connection was closed before the answer.',
  'garbage, protocol': 'The received data was not H.323, or it violated the protocol.',
  dropped: 'The peer hung up unexpectedly.',
  'ended-gatekeeper, ended-transport, ended-no-common-codec, ...': 'An established call ended for this reason.',
  'media-silent, media-lost':
    'The call is established, but a negotiated stream never arrived or stopped arriving. The call ends, unless its ' +
    'audio continues. If RTP arrived from an unannounced port, try `media: { ports: own }`.',
  'media-timeout': "The peer's RTCP shows that it does not receive a stream. The call continues.",
  'channel-rejected':
    "No media arrived because the endpoint rejected the peer's channel. The message names the codec that the peer proposed.",
  'redirect-refused, media-target-refused': 'The call or a media channel pointed to a host that is not a target of the run.',
  'content-..., hold-..., round-trip-...':
    'The peer rejected that step, and the call continues. If two endpoints request the ' +
    'presentation token simultaneously, one receives `content-rejected`.',
  'register-auth-rejected, register-timeout, ...': 'The gatekeeper rejected the registration or is unreachable.',
  'sockets-exhausted': 'A generator error. Raise `ulimit -n`.',
  'register-lost':
    'The gatekeeper no longer had the registration, or asked for a new one. The endpoint registers ' +
    'again at once, and `h323_register_recovery` measures how long that took.',
  'drq-rejected, urq-timeout, ...': 'The gatekeeper rejected or ignored a disengage, bandwidth or unregistration request.',
  'listen-port': 'A generator error. Choose a `listenPort` that is free.',
  'media-declined':
    'The peer has not agreed to send the audio or video that the caller asked for, or has removed it. The call continues, and ' +
    'the stream is undelivered unless `streams` allows that.',
};
