// Runs one endpoint against a peer that receives its video at a socket of the test, which can also request keyframes.
// A concurrent test passes the `onTestFinished` of its own context as `defer`.

import { createSocket, type RemoteInfo } from 'node:dgram';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { onTestFinished } from 'vitest';
import { startSippUas } from '../peers/sipp.ts';
import { startWorkerHarness, type WorkerHarness } from '../swarm/worker-harness.ts';

export const HOST = '127.0.0.1';

/** `onPacket` gets each RTP packet. */
export async function openVideoSocket(onPacket: (packet: Buffer) => void = () => {}, defer = onTestFinished) {
  const socket = createSocket({ type: 'udp4', recvBufferSize: 1 << 21 }).bind(0, HOST);
  await once(socket, 'listening');
  defer(() => void socket.close());
  const first = Promise.withResolvers<{ ssrc: string; from: RemoteInfo }>();
  socket.on('message', (packet, from) => {
    if ((packet[1] as number) >= 200 && (packet[1] as number) <= 206) return;
    first.resolve({ ssrc: packet.toString('hex', 8, 12), from });
    onPacket(packet);
  });
  return {
    socket,
    port: socket.address().port,
    /** Sends a PLI after an empty receiver report, or a FIR by itself. */
    async requestKeyframe(kind: 'pli' | 'fir', rtcpPortOffset = 0): Promise<void> {
      const { ssrc, from } = await first.promise;
      const hex = kind === 'pli' ? `80c9000100000001 81ce000200000001${ssrc}` : `84ce00040000000100000000${ssrc}01000000`;
      socket.send(Buffer.from(hex.replace(' ', ''), 'hex'), from.port + rtcpPortOffset, HOST);
    },
  };
}

/** Starts SIPp, which answers with the lines `video` and then sends picture_fast_update. Returns the keys of a caller's behavior. */
export async function startSippVideoPeer(video: readonly string[], defer = onTestFinished): Promise<{ server: string; call: string }> {
  const xml = readFileSync(new URL('../sip/sipp/uas-video.xml', import.meta.url), 'utf8');
  const uas = await startSippUas(xml.replace('{VIDEO}', video.join('\n')));
  defer(uas.stop);
  return { server: `sip:${HOST}:${uas.port}`, call: `sip:uas@${HOST}:${uas.port}` };
}

/** The endpoint stays until the test finishes. */
export async function startEndpoint(
  type: string,
  behavior: object,
  scenarioFolder: string,
  defer = onTestFinished,
): Promise<WorkerHarness> {
  const group = { type, load: { endpoints: 1, shape: [{ step: 1, for: '5m' }] }, behavior };
  const harness = await startWorkerHarness({
    scenario: JSON.stringify({ name: 'video', groups: { group } }),
    targets: [`${HOST}:*`],
    scenarioFolder,
  });
  defer(() => harness.close());
  void harness.runAll();
  return harness;
}
