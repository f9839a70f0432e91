// The baseline, with the arguments URL COUNT: participants of the Janus EchoTest on node-datachannel. Each sends 50
// audio and 20 video packets per second and counts the echoes, without statistics or feedback. It prints the current
// count for each line of input.

import { once } from 'node:events';
import { Audio, PeerConnection, type Track, Video } from 'node-datachannel';
import { WebSocket } from 'ws';

interface JanusResponse {
  readonly janus: string;
  readonly transaction: string;
  readonly data: { readonly id: number };
  readonly jsep: { readonly sdp: string };
}

const TICK_MS = 5;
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

/** Exported to keep them referenced, because a connection closes when its object is garbage collected. */
export const connections: PeerConnection[] = [];
const streams: { track: Track; packet: Buffer; everyMs: number; ticks: number; sent: number; dueMs: number }[] = [];
let received = 0;

function addStream(connection: PeerConnection, media: Audio | Video, type: number, bytes: number, everyMs: number, ticks: number): void {
  const ssrc = streams.length + 1;
  media.addSSRC(ssrc, 'baseline');
  const track = connection.addTrack(media);
  track.onMessage((packet) => {
    if (packet[1] === type) received++;
  });
  const packet = Buffer.alloc(12 + bytes);
  packet.writeUInt16BE(0x8000 | type);
  packet.writeUInt32BE(ssrc, 8);
  streams.push({ track, packet, everyMs, ticks, sent: 0, dueMs: performance.now() });
}

setInterval(() => {
  const nowMs = performance.now();
  for (const stream of streams)
    for (; stream.dueMs <= nowMs; stream.dueMs += stream.everyMs) {
      if (!stream.track.isOpen()) continue;
      stream.packet.writeUInt16BE(++stream.sent & 0xffff, 2);
      stream.packet.writeUInt32BE(stream.sent * stream.ticks, 4);
      stream.track.sendMessageBinary(stream.packet);
    }
}, TICK_MS);

const session = (await send({ janus: 'create' })).data.id;
while (connections.length < Number(count)) {
  const connection = new PeerConnection('baseline', { iceServers: [], disableAutoNegotiation: true });
  connections.push(connection);
  const [audio, video] = [new Audio('0', 'SendRecv'), new Video('1', 'SendRecv')];
  audio.addOpusCodec(111);
  video.addVP8Codec(96);
  addStream(connection, audio, 111, 80, 20, 960);
  addStream(connection, video, 96, 1_000, 50, 4_500);
  connection.setLocalDescription('offer');
  const handle = (await send({ janus: 'attach', session_id: session, plugin: 'janus.plugin.echotest' })).data.id;
  const jsep = { type: 'offer', sdp: connection.localDescription()?.sdp };
  const response = await send({ janus: 'message', session_id: session, handle_id: handle, body: { audio: true, video: true }, jsep });
  connection.setRemoteDescription(response.jsep.sdp, 'answer');
}
process.stdout.write('ready\n');
process.stdin.on('data', () => process.stdout.write(`${received}\n`));
