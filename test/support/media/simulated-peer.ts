// One stream of the packet engine on a manual clock, with a scripted peer and a delivery account.

import { CallExpectations } from '../../../node/protocols/calls/call-expectations.ts';
import { type ReportBlock, writeRtcp } from '../../../node/protocols/media/codec/rtcp.ts';
import { createMediaEngine } from '../../../node/protocols/media/engine/engine.ts';
import type { MediaStreamInit } from '../../../node/protocols/media/engine/engine-types.ts';
import { senderReport } from '../../../node/protocols/media/rtcp-session.ts';
import { SendStamps } from '../../../node/protocols/media/send-stamp.ts';
import { patternScript } from '../../../node/protocols/media/sources.ts';
import { createSessionAccount } from '../session-account.ts';
import { createManualNetwork } from '../swarm/manual-network.ts';
import { createRecordingSeries } from './media-series.ts';
import { writeRtp } from './rtp-packets.ts';

export const OWN_SSRC = 1;
const STEP_MS = 20;

/** What the peer does with each 20 ms of media. `slow` sends it at half speed, `stall` does not produce it, and `wrong` uses another codec. */
export type PeerState = 'send' | 'lose' | 'pause' | 'slow' | 'stall' | 'wrong';

export interface SimulatedPeerInit {
  readonly codec?: string | null;
  readonly packetsPerStep?: number;
  readonly stream?: Partial<MediaStreamInit>;
}

export async function startSimulatedPeer({ codec = 'PCMU', packetsPerStep = 1, stream: overrides }: SimulatedPeerInit = {}) {
  let nowMs = 0;
  const manual = createManualNetwork();
  const peer = { ssrc: 2, sequence: 0, timestamp: 0, delayMs: null as number | null, socketDrops: 0 };
  const openPackets: typeof manual.openPackets = async (init) => ({ ...(await manual.openPackets(init)), drops: () => peer.socketDrops });
  const health = { taint() {}, socketDrops() {} };
  const engine = createMediaEngine({ nowMs: () => nowMs, network: { ...manual, openPackets }, random: () => 0.5, health });
  const port = await engine.openPort({ host: '127.0.0.1', isMuxed: true });
  const series = createRecordingSeries();
  const account = createSessionAccount(() => nowMs);
  const expectations = new CallExpectations(account, 5000);
  const stamps = new SendStamps('run', 0);
  const timeouts: string[] = [];
  const stream = engine.openStream({
    port,
    remote: { host: '127.0.0.1', port: 4000, rtcpPort: null, ssrc: null },
    ssrc: OWN_SSRC,
    firstSequence: 0,
    firstTimestamp: 0,
    cname: 'test',
    script: patternScript({ codec: 'PCMU', ptimeMs: STEP_MS }),
    sendPayloadType: 0,
    startAtMs: 0,
    receive: { payloadTypes: [0], clockRateHz: 8000, codec, expectedBitsPerSecond: null },
    dtmfPayloadType: null,
    srtp: null,
    series,
    stamps,
    onUsable: (direction, ratio) => expectations.measure('audio', direction, ratio),
    onMediaTimeout: (detail) => void timeouts.push(detail),
    ...overrides,
  });
  expectations.setExpecting('audio', true);
  const deliver = (bytes: Uint8Array, fromPort = 4000): void =>
    manual.receive(port.rtp.port, bytes, manual.address('127.0.0.1', fromPort), nowMs);

  function send(payloadType = 0, payloadBytes = 160, fromPort = 4000): void {
    const payload = new Uint8Array(payloadBytes).fill(0xd5);
    if (peer.delayMs !== null) stamps.write(payload, payloadBytes, nowMs - peer.delayMs);
    const { ssrc, timestamp } = peer;
    const header = { marker: false, payloadType, sequence: peer.sequence++, timestamp, ssrc };
    deliver(writeRtp({ ...header, csrcs: [], extension: null, payload, paddingBytes: 0 }), fromPort);
  }

  function run(state: PeerState, seconds: number): void {
    for (let step = 0; step < (seconds * 1000) / STEP_MS; step++) {
      const isProduced = state !== 'stall' && (state !== 'slow' || step % 2 === 0);
      if (state === 'lose') peer.sequence += packetsPerStep;
      else if (isProduced && state !== 'pause') for (let count = 0; count < packetsPerStep; count++) send(state === 'wrong' ? 33 : 0);
      if (isProduced) peer.timestamp += 8 * STEP_MS;
      nowMs += STEP_MS;
      manual.pass(nowMs);
    }
  }

  /** Sends a sender report with the peer's packet count. */
  function report(...blocks: Partial<ReportBlock>[]): void {
    const empty = { fractionLost: 0, cumulativeLost: 0, highestSequence: 0, jitter: 0, lastSenderReport: 0, delaySinceLastSenderReport: 0 };
    const inputs = { nowMs, ssrc: peer.ssrc, rtpTimestamp: peer.timestamp, packetsSent: peer.sequence, octetsSent: 0 };
    const reports = blocks.map((block) => ({ ssrc: OWN_SSRC, ...empty, ...block }));
    deliver(writeRtcp([senderReport(inputs, reports)]));
  }

  /** Closes the stream and returns its figures, rounded. */
  function end() {
    account.leave();
    stream.close();
    const streams = account.end();
    const percent = (part: number, total: number): number => Math.round((100 * part) / total);
    const deliveryOf = (name: string): string | undefined =>
      streams[name] && `${percent(streams[name].deliveredMs, streams[name].expectedMs)}% ${streams[name].outcomes}`;
    const { lost, kept } = series.losses;
    const mos = series.values.mos.map((score) => Number(score.toFixed(1)));
    return { mos, lostPercent: percent(lost, lost + kept), incoming: deliveryOf('audio-in'), outgoing: deliveryOf('audio-out') };
  }

  return { peer, port, stream, series, timeouts, send, run, report, end };
}

export type SimulatedPeer = Awaited<ReturnType<typeof startSimulatedPeer>>;
