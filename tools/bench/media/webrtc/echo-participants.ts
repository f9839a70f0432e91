// What the minimal participants of the Janus EchoTest share (library-echo.ts, transport-echo.ts). Their arguments are
// URL COUNT. Each participant sends 50 audio and 20 video packets per second and counts the echoes, without statistics or
// feedback. The program prints the current count for each line of input.

import { once } from 'node:events';
import { WebSocket } from 'ws';

interface JanusResponse {
  readonly janus: string;
  readonly transaction: string;
  readonly data: { readonly id: number };
  readonly jsep: { readonly sdp: string };
}

export interface Participant {
  readonly offer: string;
  readonly setAnswer: (sdp: string) => void;
}

export const TICK_MS = 5;
export const AUDIO = { payloadType: 111, bytes: 80, everyMs: 20, ticks: 960 };
export const VIDEO = { payloadType: 96, bytes: 1_000, everyMs: 50, ticks: 4_500 };

const streams: { send: (packet: Buffer) => void; packet: Buffer; everyMs: number; ticks: number; sent: number; dueMs: number }[] = [];
let received = 0;

/** Takes the second byte of an RTP or RTCP packet. */
export function countEcho(markerAndType: number | undefined): void {
  if (markerAndType === AUDIO.payloadType || markerAndType === VIDEO.payloadType) received++;
}

/** Returns the stream's SSRC. */
export function addStream({ payloadType, bytes, everyMs, ticks }: typeof AUDIO, send: (packet: Buffer) => void): number {
  const ssrc = streams.length + 1;
  const packet = Buffer.alloc(12 + bytes);
  packet.writeUInt16BE(0x8000 | payloadType);
  packet.writeUInt32BE(ssrc, 8);
  return streams.push({ send, packet, everyMs, ticks, sent: 0, dueMs: performance.now() });
}

export function sendDue(): void {
  const nowMs = performance.now();
  for (const stream of streams)
    for (; stream.dueMs <= nowMs; stream.dueMs += stream.everyMs) {
      stream.packet.writeUInt16BE(++stream.sent & 0xffff, 2);
      stream.packet.writeUInt32BE(stream.sent * stream.ticks, 4);
      stream.send(stream.packet);
    }
}

export async function joinAll(createParticipant: (host: string) => Participant | Promise<Participant>): Promise<void> {
  const [url = '', count = '0'] = process.argv.slice(2);
  const socket = new WebSocket(url, 'janus-protocol');
  await once(socket, 'open');
  const pending: ((response: JanusResponse) => void)[] = [];
  socket.on('message', (text) => {
    const response = JSON.parse(String(text)) as JanusResponse;
    if (response.janus !== 'ack') pending[Number(response.transaction)]?.(response);
  });
  const send = (request: object): Promise<JanusResponse> =>
    new Promise((resolve) => socket.send(JSON.stringify({ ...request, transaction: String(pending.push(resolve) - 1) })));
  const session = (await send({ janus: 'create' })).data.id;
  for (let joined = 0; joined < Number(count); joined++) {
    const { offer, setAnswer } = await createParticipant(new URL(url).hostname);
    const handle = (await send({ janus: 'attach', session_id: session, plugin: 'janus.plugin.echotest' })).data.id;
    const jsep = { type: 'offer', sdp: offer };
    const response = await send({ janus: 'message', session_id: session, handle_id: handle, body: { audio: true, video: true }, jsep });
    setAnswer(response.jsep.sdp);
  }
  process.stdout.write('ready\n');
  process.stdin.on('data', () => process.stdout.write(`${received}\n`));
}
