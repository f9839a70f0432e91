// Explains the error causes that several endpoint types report. Each type explains its own in a file error-causes.ts in
// its folder. `npm run docs` puts both into the reference.

/** A key may list several causes, separated by commas. `...` and `NAME` stand for parts that vary, and numbers are examples. */
export type ErrorCauses = Readonly<Record<string, string>>;

export const COMMON_CAUSES: ErrorCauses = {
  'status-503, ...': 'The response had this status, which was not expected. In a threshold, `status-5xx` matches the whole class.',
  'check-failed:NAME': 'The check with this name failed. In a threshold, `check-failed` matches every check.',
  'capture-failed:NAME': 'The response lacked the value that this capture selects.',
  timeout: 'No complete response arrived within the time limit.',
  'connect-refused': 'Nothing listens on the port, or a firewall rejected the connection.',
  'connect-timeout': 'The connection was not established in time.',
  unreachable: 'There is no route to the host, or the host is down.',
  dns: 'The host name does not exist, or the name server is not responding. A failed lookup is cached for 1 s.',
  tls: 'TLS failed, for example because the certificate is not trusted. A few certificate errors have their code as the cause, such as `unable-to-verify-leaf-signature`.',
  'proxy-refused': 'The forward proxy refused the connection.',
  reset: 'The peer reset or closed the connection unexpectedly.',
  garbage: 'The received data was not valid in the protocol.',
  cut: 'The fault `cut` broke the connection.',
  'redirect-limit': 'The request was redirected too often.',
  'redirect-refused': "A redirect pointed to a host that is not among the run's targets.",
  'wrong-destination': 'The request ended at another place than its `endsAt`.',
  'not-redirected': 'The request needed a redirect, but got a page. A server does this when it rejects a form.',
  'unexpected-redirect': 'The request was redirected despite `redirected: false`, or unlike in the recording from which it was imported.',
  'missing-cookie': 'A `${cookie.NAME}` had no value, because the target had not set that cookie or it had expired.',
  'not-a-list': 'The value of `forEach` is not a JSON array.',
  'audio-silent': 'A listener received only silence while other members of its meeting sent sound.',
  'meeting-unheard': 'A listener received sound, such as hold music or a menu, but none of the speakers of its meeting.',
  'speaker-missing': 'A listener missed three consecutive marks of one speaker of its meeting.',
  'meeting-split': 'For 6 s, a member that subscribes to only some of its meeting was in a room without all of the others.',
  crosstalk: 'A listener repeatedly heard the speakers of another meeting.',
  'own-echo': 'A member of a meeting repeatedly heard itself.',
  'audio-late': 'Most of the recent marks of one speaker, or of all, took longer than `meetings.verify.maxDelay`.',
  'audio-choppy':
    'Most of the recent marks of one speaker, or of all, had more dropouts than 2 % of random loss explains, or the mix stalled repeatedly.',
  'audio-quiet': 'Most of the recent marks of one speaker, or of all, arrived more than 30 dB too quietly.',
  'audio-noisy':
    'Most of the recent marks of one speaker, or of all, were less than 10 dB above the noise, or a steady sound was louder than a speaker.',
  'audio-clipped': 'Most of the recent marks of one speaker, or of all, were amplified far beyond full scale.',
  'participant-missing': 'In two observations, a viewer saw fewer members of its meeting than `meetings.verify.video` requires.',
  'participant-frozen':
    "In two observations, a member's forwarded video had stopped or could not be decoded, or its tile in a composed video did not change.",
  'speaker-unseen': 'With `video: speaker` and `turns`, a viewer did not see a member in its turn, nor in the next observation.',
  'video-foreign': 'A viewer repeatedly saw a member of another meeting.',
  'video-late': 'In two observations, video took longer than `meetings.verify.maxDelay`, or twice that without `meetings.verify.video`.',
  'video-black': 'With `pictures`, two consecutive excerpts of a received video were black.',
  'video-frozen': 'With `pictures: moving`, frames kept arriving, but the picture did not change in two consecutive excerpts.',
  'video-incomplete':
    'With `verify.video` or `pictures`, lost packets or keyframes made a third of the video of a call undecodable for 10 s.',
  'video-undecodable': 'With `pictures`, two consecutive excerpts of a video arrived without loss, but did not decode.',
  error: 'A network error had no code.',
  'target-refused': "The address is not among the run's targets, so nothing was sent. This is an error of the generator.",
  'cannot-render': 'A placeholder had no value, so nothing was sent. This is an error of the generator.',
  'data-exhausted': 'A data table had no unique row left, so the endpoint ended. This is an error of the generator.',
  'empty-setup-list':
    'A list of the setup that `forEach` uses has no items, so the planned load was not sent. This is an error of the generator.',
  'invalid-request': 'The request could not be built, for example because its URL is invalid. This is an error of the generator.',
  'sockets-exhausted': 'The generator ran out of ports, file descriptors or buffers. Raise `ulimit -n`, or add machines.',
  'memory-exhausted': 'The generator reached its memory limit for received data.',
  'too-large': 'A response body exceeded the size that the generator reads. This is an error of the generator.',
  'no-library': 'The generator could not load its native WebRTC library.',
  'contract-broken': 'The code of an endpoint threw an exception. This is an error of the generator.',
  overstayed: 'An endpoint had not left within `gracefulStop` after it was asked to. This is an error of the generator.',
  'worker-died': 'A worker process of the generator exited or hung, which ended its endpoints.',
  other: 'The group had too many different causes, or the cause is not known.',
};
