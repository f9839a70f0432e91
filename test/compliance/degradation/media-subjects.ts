// Degraded targets for the types with RTP. The plain types get an echo server that sends RTCP reports, and WebRTC gets
// the test target behind a relay. Both degrade packets by their RTP header, which SRTP leaves readable.

import { createSocket, type RemoteInfo, type Socket as UdpSocket } from 'node:dgram';
import { once } from 'node:events';
import { createServer as createHttpServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { type AddressInfo, createServer, type Server, type Socket } from 'node:net';
import { text as readText } from 'node:stream/consumers';
import { WebSocket, WebSocketServer } from 'ws';
import { startTarget } from '../../../node/target/target.ts';
import { answerH323 } from '../misbehaving-h323.ts';
import { sipResponses } from '../misbehaving-sip.ts';
import { type Degradation, type DegradationSubject, type Failure, halfSpeed, NO_IDLE_TIMEOUT } from './subject.ts';

const HOST = '127.0.0.1';
const AUDIO_PAYLOAD_TYPES = [0, 111];
const REPORT_MS = 1000;

/** RFC 7983 and RFC 5761. */
const isMedia = (packet: Buffer): boolean => packet[0]! >> 6 === 2;
const isRtcp = (packet: Buffer): boolean => packet[1]! >= 192 && packet[1]! <= 223;
const isAudio = (packet: Buffer): boolean => AUDIO_PAYLOAD_TYPES.includes(packet[1]! & 0x7f);

async function bindUdp({ onEnd }: Degradation): Promise<UdpSocket> {
  const socket = createSocket({ type: 'udp4', recvBufferSize: 1 << 20 }).on('error', () => {});
  await once(socket.bind(0, HOST), 'listening');
  onEnd(() => socket.removeAllListeners('message').close());
  return socket;
}

export async function listenTcp(server: Server, { onEnd }: Degradation): Promise<number> {
  const sockets: Socket[] = [];
  server.on('connection', (socket) => sockets.push(socket.on('error', () => {})));
  await once(server.listen(0, HOST), 'listening');
  onEnd(() => {
    for (const socket of sockets) socket.destroy();
    server.close();
  });
  return (server.address() as AddressInfo).port;
}

/** Returns whether a failure drops an RTP packet on its way to the endpoint. */
const isDropped = (failure: Failure | null, packet: Buffer): boolean =>
  failure === 'outage to the end' ||
  failure === 'ends early' ||
  failure === 'one endpoint in five' ||
  (failure === 'one stream of several' && isAudio(packet));

interface EchoedStream {
  readonly endpoint: number;
  reportTo: RemoteInfo;
  lastPacket: Buffer;
  highestSequence: number;
}

/** A receiver report (RFC 3550, 6.4.2) with one block. Its loss is 0, as it is when no packet has arrived since the last one. */
function receiverReport(ssrc: number, highestSequence: number): Buffer {
  const report = Buffer.alloc(32);
  report.writeUInt32BE(0x81c90007, 0);
  // A report from the stream's own SSRC would be an echo of the endpoint's report.
  report.writeInt32BE(~ssrc, 4);
  report.writeUInt32BE(ssrc, 8);
  report.writeUInt32BE(highestSequence, 16);
  return report;
}

/** Returns the port of a server that echoes each RTP stream under its own SSRC. */
async function startEcho(degradation: Degradation): Promise<number> {
  const socket = await bindUdp(degradation);
  const streams = new Map<number, EchoedStream>();
  const slowly = halfSpeed(degradation);
  socket.on('message', (packet, from) => {
    const send = (bytes: Buffer) => socket.send(bytes, from.port, from.address);
    const known = streams.get(packet.readUInt32BE(isRtcp(packet) ? 4 : 8));
    if (isRtcp(packet)) return known && Object.assign(known, { reportTo: from });
    const sequence = packet.readUInt16BE(2);
    const stream = known ?? { endpoint: streams.size, reportTo: from, lastPacket: packet, highestSequence: sequence };
    streams.set(packet.readUInt32BE(8), stream);
    const failure = degradation.of(stream.endpoint);
    if (failure !== 'one direction') stream.highestSequence += (sequence - stream.highestSequence) & 0xffff;
    if (failure !== 'frozen') stream.lastPacket = packet;
    // Payload type 33 was not negotiated.
    if (failure === 'plausible but wrong') packet[1] = 33;
    if (failure === 'half speed') slowly(() => send(packet));
    else if (!isDropped(failure, packet)) send(stream.lastPacket);
  });
  const stopReports = degradation.clock.every(REPORT_MS, () => {
    for (const [ssrc, { endpoint, reportTo, highestSequence }] of streams)
      if (degradation.of(endpoint) !== 'outage to the end') socket.send(receiverReport(ssrc, highestSequence), reportTo.port, HOST);
  });
  degradation.onEnd(stopReports);
  return socket.address().port;
}

/** Runs `action` once when a call is to end early. */
function onEarlyEnd(degradation: Degradation, action: () => unknown): void {
  const stopPolling = degradation.clock.every(100, () => {
    if (degradation.of(0) !== 'ends early') return;
    stopPolling();
    action();
  });
  degradation.onEnd(stopPolling);
}

/** Returns the BYE with which the callee ends the call that `response` accepted. */
function byeAfter(response: string, port: number): string {
  const header = (name: string) => new RegExp(`^${name}: (.*)$`, 'm').exec(response)?.[1];
  const via = `Via: SIP/2.0/TCP ${HOST}:${port};branch=z9hG4bK${header('Call-ID')?.replace(/\W/g, '')}`;
  const dialog = [`From: ${header('To')}`, `To: ${header('From')}`, `Call-ID: ${header('Call-ID')}`];
  return [`BYE sip:caller@${HOST} SIP/2.0`, via, 'Max-Forwards: 70', ...dialog, 'CSeq: 1 BYE', 'Content-Length: 0', '', ''].join('\r\n');
}

async function startSip(degradation: Degradation): Promise<number> {
  const media = { audio: await startEcho(degradation), video: await startEcho(degradation) };
  const server = createServer((socket) =>
    socket.on('data', (bytes) => {
      const requests = bytes.toString('latin1').replace(/^SIP\/2\.0 .*?\r\n\r\n/gms, '');
      const responses = requests.trim() === '' ? '' : sipResponses(requests, port, media);
      socket.write(responses);
      for (const response of responses.split(/^(?=SIP\/2\.0 )/m))
        if (response.includes(' INVITE\r\n')) onEarlyEnd(degradation, () => socket.write(byeAfter(response, port)));
    }),
  );
  const port = await listenTcp(server, degradation);
  return port;
}

async function startH323(degradation: Degradation): Promise<number> {
  const [audio, video] = [await startEcho(degradation), await startEcho(degradation)];
  const server = createServer((socket) => {
    socket.once('data', (first: Buffer) => void answerH323(socket, first, audio, video));
    onEarlyEnd(degradation, () => socket.end());
  });
  return listenTcp(server, degradation);
}

/** Relays one WebRTC connection, and returns the port to announce instead of `serverPort`. */
async function startRelay(degradation: Degradation, serverPort: number, failureNow: () => Failure | null): Promise<number> {
  const socket = await bindUdp(degradation);
  const slowly = halfSpeed(degradation);
  // Chromium sends from the address of a network interface, also to loopback.
  let client = { port: 0, address: HOST };
  socket.on('message', (packet, { port, address }) => {
    const failure = failureNow();
    if (failure === 'outage to the end') return;
    if (port !== serverPort) {
      client = { port, address };
      return failure === 'one direction' && isMedia(packet) ? undefined : socket.send(packet, serverPort, HOST);
    }
    const send = () => socket.send(packet, client.port, client.address);
    if (!isMedia(packet) || isRtcp(packet)) return send();
    // Without its last packet, no frame is complete.
    if (isDropped(failure, packet) || (failure === 'frozen' && !isAudio(packet) && packet[1]! >= 0x80)) return;
    if (failure === 'plausible but wrong') packet.fill(0, packet.length - 16);
    return failure === 'half speed' ? slowly(send) : send();
  });
  return socket.address().port;
}

/** The target closes an idle connection after 72 s of real time, which a cell can take. So no connection is used twice. */
function requestTarget(method: string, url: string, sdp = ''): Promise<Response> {
  const headers = { connection: 'close' };
  if (sdp === '') return fetch(url, { method, headers });
  return fetch(url, { method, body: sdp, headers: { ...headers, 'content-type': 'application/sdp' } });
}

/** Returns the URL of a WHIP and WHEP proxy that routes the media through relays. */
async function startWebrtc(degradation: Degradation): Promise<string> {
  const target = await startTarget({ sip: 'off' }, degradation.clock);
  degradation.onEnd(() => target.stop());
  let viewers = 0;
  async function forward(request: IncomingMessage, response: ServerResponse) {
    const { method = 'GET', url = '' } = request;
    const reply = await requestTarget(method, `${target.url}${url}`, await readText(request));
    const sdp = await reply.text();
    const location = reply.headers.get('location');
    if (location === null)
      return response.writeHead(reply.status, { 'content-type': reply.headers.get('content-type') ?? 'text/plain' }).end(sdp);
    const endpoint = url.startsWith('/whep') ? viewers++ : 1;
    const serverPort = /^a=candidate:(?:\S+ ){5}(\d+)/m.exec(sdp)?.[1] ?? '';
    const port = await startRelay(degradation, Number(serverPort), () => degradation.of(endpoint));
    const { pathname } = new URL(location, target.url);
    onEarlyEnd(degradation, () => requestTarget('DELETE', `${target.url}${pathname}`));
    return response
      .writeHead(201, { location: pathname, 'content-type': 'application/sdp' })
      .end(sdp.replaceAll(` ${serverPort} `, ` ${port} `));
  }
  // The target may stop with a request in flight. As with any proxy, the endpoint then loses its connection.
  const proxy = createHttpServer(NO_IDLE_TIMEOUT, (request, response) => forward(request, response).catch(() => response.destroy()));
  return `http://${HOST}:${await listenTcp(proxy, degradation)}`;
}

/** Returns the URL of a proxy for SIP over WebSocket that routes the media through relays. */
async function startWebrtcSip(degradation: Degradation): Promise<string> {
  const target = await startTarget({}, degradation.clock);
  degradation.onEnd(() => target.stop());
  onEarlyEnd(degradation, () => requestTarget('DELETE', `${target.url}/api/meetings/echo`));
  let callers = 0;
  const server = createHttpServer();
  new WebSocketServer({ server }).on('connection', (client) => {
    const endpoint = callers++;
    const upstream = new WebSocket(`${target.url}/sip`, 'sip').on('error', () => {});
    const opened = new Promise((resolve) => upstream.once('open', resolve));
    client.on('message', (data) => void opened.then(() => upstream.send(String(data)))).on('close', () => upstream.terminate());
    upstream.on('message', async (data) => {
      const message = String(data).replace(/^content-length:.*\r\n/im, '');
      const serverPort = /^a=candidate:(?:\S+ ){5}(\d+)/m.exec(message)?.[1];
      if (serverPort === undefined) return client.send(message);
      const port = await startRelay(degradation, Number(serverPort), () => degradation.of(endpoint));
      client.send(message.replaceAll(` ${serverPort} `, ` ${port} `));
    });
  });
  return `ws://${HOST}:${await listenTcp(server, degradation)}`;
}

export const webrtcSipSubject: DegradationSubject = {
  async start(degradation, failure) {
    const sip = { url: await startWebrtcSip(degradation), call: `sip:echo@${HOST}` };
    const behavior = { sip, publish: { video: { rate: '100kbit', frameRate: 15, adaptive: false } } };
    return { callers: { behavior, endpoints: failure === 'one endpoint in five' ? 5 : 2 } };
  },
  mos: 'webrtc_mos',
};

export const mediaSubjects: Readonly<Record<string, DegradationSubject>> = {
  rtp: {
    async start(degradation) {
      const audio = { to: `${HOST}:${await startEcho(degradation)}`, audio: 'audio-80k' };
      const video = { to: `${HOST}:${await startEcho(degradation)}`, video: 'video-150k' };
      return { callers: { behavior: { streams: [audio, video] } } };
    },
    mos: 'rtp_mos',
  },
  sip: {
    async start(degradation) {
      const address = `${HOST}:${await startSip(degradation)}`;
      const behavior = { server: `sip:${address};transport=tcp`, call: `sip:meeting@${address}`, media: { video: 'video-150k' } };
      return { callers: { behavior } };
    },
    mos: 'sip_mos',
  },
  h323: {
    async start(degradation) {
      const server = `h323:${HOST}:${await startH323(degradation)}`;
      return { callers: { behavior: { server, call: 'meeting', media: { video: { codec: 'H264', bitrate: '150k' } } } } };
    },
    mos: 'h323_mos',
  },
  webrtc: {
    async start(degradation) {
      const url = await startWebrtc(degradation);
      return {
        viewers: { behavior: { whep: { url: `${url}/whep/stage` } } },
        publishers: { behavior: { whip: { url: `${url}/whip/ingest` } }, endpoints: 1 },
      };
    },
    mos: 'webrtc_mos',
  },
};

export const browserSubject: DegradationSubject = {
  async start(degradation, failure) {
    const url = `${await startWebrtc(degradation)}/watch/stage`;
    // Browsers are expensive, so the other cells have only one.
    return { viewers: { behavior: { url, steps: [{ wait: 'text=playing' }] }, endpoints: failure === 'one endpoint in five' ? 5 : 1 } };
  },
  impossible: { 'one direction': 'the page sends no media' },
  mos: 'webrtc_mos',
  isExpensive: true,
  needs: ['chromium'],
};
