// The well-behaved SIP peer of the misbehaving server. It sends one response to each request on a stream, with the
// minimum that RFC 3261 and RFC 3264 require. It is written without our codec, so that the two cannot share a bug.

const headerValueOf = (request: string, name: string): string => new RegExp(`^${name}:\\s*(.*)$`, 'im').exec(request)?.[1]?.trim() ?? '';

interface MediaPorts {
  readonly audio: number;
  readonly video?: number;
}

/** Returns the responses to the requests in `text`, from a server at `port` on 127.0.0.1. By default, the media goes there too. */
export function sipResponses(text: string, port: number, media: MediaPorts = { audio: port }): string {
  const requests = text.split(/^(?=[A-Z]+ \S+ SIP\/2\.0\r\n)/m);
  return requests.map((request) => (request.startsWith('ACK ') ? '' : respond(request, port, media))).join('');
}

function respond(request: string, port: number, { audio, video }: MediaPorts): string {
  const via = [...request.matchAll(/^via:\s*(.*)$/gim)].map(([, value]) => `Via: ${value?.trim()}\r\n`).join('');
  const to = headerValueOf(request, 'to');
  const isInvite = request.startsWith('INVITE ');
  const videoLines = video === undefined ? [] : [`m=video ${video} RTP/AVP 96`, 'a=rtpmap:96 VP8/90000', 'a=rtcp-mux'];
  const session = ['v=0', 'o=- 1 1 IN IP4 127.0.0.1', 's=-', 'c=IN IP4 127.0.0.1', 't=0 0'];
  const sdp = [...session, `m=audio ${audio} RTP/AVP 0`, 'a=rtcp-mux', ...videoLines, ''].join('\r\n');
  const body = isInvite ? sdp : '';
  return [
    'SIP/2.0 200 OK',
    `${via}From: ${headerValueOf(request, 'from')}`,
    `To: ${to}${/;tag=/.test(to) ? '' : ';tag=nasty'}`,
    `Call-ID: ${headerValueOf(request, 'call-id')}`,
    `CSeq: ${headerValueOf(request, 'cseq')}`,
    `Contact: <sip:nasty@127.0.0.1:${port};transport=tcp>`,
    ...(isInvite ? ['Content-Type: application/sdp'] : []),
    `Content-Length: ${body.length}`,
    '',
    body,
  ].join('\r\n');
}
