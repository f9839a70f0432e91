// Explains the error causes of the type `webrtc`, for the reference.

import type { ErrorCauses } from '../../api/error-causes.ts';

export const ERROR_CAUSES: ErrorCauses = {
  'status-401, janus-426, refused': 'The server rejected a request. The error example quotes its response.',
  'timeout, unanswered': 'The server did not respond to a request, or to the request to leave.',
  'join-timeout, not-joined': 'The participant had not joined within `joinTimeout`, or by the end of its session.',
  'sdp-refused':
    'A track was not negotiated. If the server lists only codecs that the participant cannot ' +
    'send or receive, this is an error of the generator. If the server declines without such a ' +
    "list, it is the target's. The example names the remedy.",
  'sdp-no-bundle':
    'The server does not bundle all m-lines, and the participant needs that for something, such as data channels or trickle ICE. ' +
    'This is an error of the generator, unless an m-line can have no candidates at all. The example names the feature.',
  'garbage, no-location, sdp-...': "The server's response was unusable.",
  'ice-..., turn-..., dtls-..., consent-...':
    'No network path was found, the DTLS handshake failed, or the path was lost. Candidates outside ' +
    '`targets` are not tried. mDNS names are resolved only if `224.0.0.251:5353` is a target.',
  'ice-connect-refused, ice-reset, turn-reset': 'A TCP connection to the media server or the TURN server was refused, reset or closed.',
  'ice-stalled, turn-stalled': 'A TCP connection accepted no data for `timeout`.',
  'ice-framing, turn-framing': 'A TCP connection carried something other than RFC 4571 frames of up to 2,048 bytes, or TURN messages.',
  'turn-tls':
    'The TLS handshake with the TURN server failed. The error example says whether the ' +
    'certificate has expired, or whether to set `tls.ca` or `serverName`.',
  'hung-up, dtls-closed, closed-1006': 'The server ended the session or closed its socket.',
  'auth-rejected, no-answer, dropped, goodbye-lost, register-..., offer-...':
    'With the signaling `sip`, these mean the same as for the endpoint type `sip`. `joinTimeout` limits the wait for an answer.',
  'invite-status-488, info-timeout, ...': 'A re-INVITE or INFO failed. The call ends after a timeout, or if it cannot be resumed.',
  'keep-alive-timeout, ended-session-timer': 'An OPTIONS keep-alive got no response, or the SIP session was not refreshed in time.',
  'restart-refused': 'The server does not support ICE restarts. The participant keeps its current path and makes no further attempts.',
  'no-media, no-key-frame, media-stopped': 'One stream failed. The participant remains connected.',
  'media-timeout':
    "The server's receiver reports show no new packet of a published track for 5 s (RFC 8083). The publisher remains connected.",
  'no-feedback': 'The receiver reports about a published track have stopped or never began. The publisher remains connected.',
  'sctp-failed, data-refused, data-blocked': 'A data channel did not open, or it no longer accepts messages.',
};
