// What a muted stream sends, and how a receiver measures it. The stream hears itself through an echo, on a manual clock.

import { expect, it } from 'vitest';
import { createMediaEngine } from '../../../../../node/protocols/media/engine/engine.ts';
import type { SilenceMode } from '../../../../../node/protocols/media/engine/silence.ts';
import { patternScript } from '../../../../../node/protocols/media/sources.ts';
import { createRecordingSeries } from '../../../../support/media/media-series.ts';
import { parseRtp, type RtpPacket, writeRtp } from '../../../../support/media/rtp-packets.ts';
import { createManualNetwork } from '../../../../support/swarm/manual-network.ts';

/** Talks for 5 s, is muted for 12 s, and talks for 8 s. */
async function muteAgainstEcho(codec: 'PCMU' | 'opus', mode: SilenceMode) {
  let nowMs = 0;
  const manual = createManualNetwork();
  const script = patternScript({ codec, ptimeMs: 20 });
  const sent: (RtpPacket & { atMs: number })[] = [];
  const record = (packet: RtpPacket): void => void sent.push({ ...packet, atMs: nowMs });
  const openPackets: typeof manual.openPackets = async (init) => ({
    ...(await manual.openPackets(init)),
    send: (bytes) => ((bytes[1] as number) >> 3 === 25 ? undefined : record(parseRtp(Uint8Array.from(bytes)) as RtpPacket)),
    push(markerAndType, sequence, timestamp, ssrc) {
      const header = { marker: markerAndType > 127, payloadType: markerAndType & 127, sequence, timestamp, ssrc };
      record({ ...header, csrcs: [], extension: null, payload: script.packets[0]!.payload, paddingBytes: 0 });
    },
  });
  const health = { taint() {}, socketDrops() {} };
  const engine = createMediaEngine({ nowMs: () => nowMs, network: { ...manual, openPackets }, random: () => 0.5, health });
  const port = await engine.openPort({ host: '127.0.0.1', isMuxed: true });
  const series = createRecordingSeries();
  const usable: (number | null)[] = [];
  const stream = engine.openStream({
    port,
    series,
    script,
    ssrc: 1,
    firstSequence: 0,
    firstTimestamp: 0,
    cname: 'test',
    startAtMs: 20,
    sendPayloadType: 96,
    remote: { host: '127.0.0.1', port: 4000, rtcpPort: null, ssrc: null },
    receive: { payloadTypes: [96, 13], clockRateHz: script.clockRateHz, codec, expectedBitsPerSecond: codec === 'opus' ? null : 80_000 },
    dtmfPayloadType: null,
    srtp: null,
    onUsable: (direction, ratio) => void (direction === 'in' && usable.push(ratio)),
  });
  for (let echoed = 0; nowMs <= 25_000; nowMs += 20) {
    if (nowMs === 5000 || nowMs === 17_000) stream.setSilence(nowMs === 5000 ? mode : null);
    manual.pass(nowMs);
    for (; echoed < sent.length; echoed++) manual.receive(port.rtp.port, writeRtp(sent[echoed]!), manual.address('127.0.0.1', 4000), nowMs);
  }
  stream.close();
  return { sent, series, usable, ticksPerMs: script.clockRateHz / 1000 };
}

it.each([
  ['PCMU', 'silence', 590, `96 ${'ff'.repeat(160)}`, []],
  ['PCMU', 'comfort-noise', 30, '13 46', [17_000]],
  ['opus', 'silence', 590, '96 f302fffefffe', []],
  ['opus', 'comfort-noise', 30, '96 f302', [17_000]],
] as const)('muted %s sends %s, which a receiver measures as a healthy stream', async (codec, mode, count, content, markersMs) => {
  const { sent, series, usable, ticksPerMs } = await muteAgainstEcho(codec, mode);
  const muted = sent.filter(({ atMs }) => atMs >= 5200 && atMs < 17_000);
  expect(muted.map(({ payloadType, payload }) => `${payloadType} ${Buffer.from(payload).toString('hex')}`)).toEqual(
    Array(count).fill(content),
  );
  expect(sent.filter(({ sequence, timestamp, atMs }, index) => sequence !== index || timestamp !== (atMs - 20) * ticksPerMs)).toEqual([]);
  expect(sent.filter(({ marker }) => marker).map(({ atMs }) => atMs)).toEqual(markersMs);
  expect([series.losses.lost, series.values.gapMs, new Set(usable)]).toEqual([0, [], new Set([1])]);
  expect(Math.min(...series.values.mos)).toBeGreaterThan(4.2);
  expect(series.values.bitrateRatio.filter((ratio) => ratio < 0.99)).toEqual([]);
});
