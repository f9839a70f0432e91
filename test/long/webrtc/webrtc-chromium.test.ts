// Validates the whole WebRTC stack against Chromium, which must decode our media, follow our feedback, and report the
// same statistics for its video as we do. Chromium runs as the `browser` endpoint type, so that type's metrics are also
// checked against the raw statistics.

import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { forkInNetworkNamespace, NAMESPACE_ADDRESS, needsChromiumInNamespace } from '../../support/faults/network-namespace.ts';
import type { CallInit, CallResult } from '../../support/peers/chromium-call.ts';
import { needs } from '../../support/prerequisites.ts';
import { CODECS } from '../../support/webrtc/video-frames.ts';

const need = needsChromiumInNamespace();
const nft = needs('nft');
const between = (min: number, max = Number.POSITIVE_INFINITY): unknown =>
  expect.toSatisfy((value) => value >= min && value <= max, `${min} to ${max}`);

/** Chromium's initial bandwidth estimate, which does not rise without feedback. */
const START_BPS = 300_000;

describe.skipIf(need.isMissing)(need.title('a call with Chromium'), { timeout: 120_000 }, () => {
  let caller: ChildProcess;
  let exited: Promise<unknown[]>;
  beforeAll(() => {
    caller = forkInNetworkNamespace(new URL('../../support/peers/chromium-call.ts', import.meta.url));
    exited = once(caller, 'exit');
  });
  afterAll(async () => {
    if (caller.connected) caller.disconnect();
    expect(await exited).toEqual([0, null]);
  });

  async function call(init: CallInit): Promise<CallResult> {
    caller.send(init);
    const [result] = await Promise.race([once(caller, 'message'), exited.then(() => expect.fail('The calling script has exited.'))]);
    return result;
  }

  const calls = CODECS.flatMap((codec): CallInit[] => [
    { codec, offerer: 'we', isLayered: true },
    { codec, offerer: 'chromium', isLayered: false },
  ]);

  it.each(calls)('$codec, offered by $offerer', async (init) => {
    const { ours, browser, stats, troubles, publishers, strayCount } = await call(init);
    expect({ troubles, publishers, strayCount }).toEqual({ troubles: [], publishers: ['light audio', 'light video'], strayCount: 0 });
    const codec = `video/${init.codec}`;
    const received = stats['inbound-rtp video']!;
    const sent = stats['outbound-rtp video']!;
    expect.soft(stats).toMatchObject({
      'inbound-rtp video': {
        codec,
        frameHeight: 360,
        framesDecoded: between(0.8 * received.framesReceived!),
        keyFramesDecoded: between(1, 3),
        packetsLost: 0,
      },
      'inbound-rtp audio': { packetsLost: 0, totalAudioEnergy: between(1e-6), concealedSamples: between(0, 48_000) },
      'outbound-rtp video': { codec, nackCount: 0, pliCount: between(0, 1) },
      'remote-inbound-rtp video': { packetsLost: 0, roundTripTime: between(0, 1) },
      'candidate-pair': { availableOutgoingBitrate: between(1.3 * START_BPS) },
    });
    const sentPerSecond = sent.framesSent! / stats['media-source audio']!.totalSamplesDuration!;
    // On a busy machine, Chromium itself freezes occasionally.
    const flawless = { 'lost{media:video}': 0, 'lost{media:audio}': 0, frozen: between(0, 0.15), mos: between(4) };
    expect
      .soft(ours)
      .toMatchObject({ ...flawless, frame_height: sent.frameHeight, frame_rate: between(0.8 * sentPerSecond, 1.25 * sentPerSecond) });
    expect
      .soft(browser)
      .toMatchObject({ ...flawless, frame_height: 360, frame_rate: between(24, 34), 'paths{kind:host}': 1, join: between(1) });
  });

  // AV1 needs the most from the sender: Chromium orders its frames by their dependency descriptors.
  it('decodes the built-in clip across its loops, and plays the built-in speech', async () => {
    const { stats, troubles } = await call({ codec: 'AV1', offerer: 'we', isLayered: false, hasFiles: true });
    const received = stats['inbound-rtp video']!;
    expect(troubles).toEqual([]);
    expect(stats).toMatchObject({
      'inbound-rtp video': { frameHeight: 360, framesDecoded: between(0.9 * received.framesReceived!), keyFramesDecoded: between(4) },
      'inbound-rtp audio': { packetsLost: 0, totalAudioEnergy: between(1e-6) },
    });
  });

  it.skipIf(nft.isMissing)(nft.title('both sides detect and repair the loss of one packet in twenty'), async () => {
    const { ours, browser, troubles } = await call({ codec: 'VP8', offerer: 'we', isLayered: false, dropsEvery: 20 });
    expect(troubles).toEqual([]);
    const repaired = {
      'lost{media:video}': between(0.005, 0.12),
      'unrepaired{media:video}': between(0, 0.01),
      'nacks{by:us}': between(1),
      'nacks{by:peer}': between(1),
      frame_rate: between(10),
    };
    expect({ ours, browser }).toMatchObject({ ours: repaired, browser: repaired });
  });

  it('fails for a media address outside the targets, and reports the address', async () => {
    const { ours, troubles, strayCount } = await call({ codec: 'VP8', offerer: 'chromium', isLayered: false, isUnlisted: true });
    expect(troubles).toEqual([expect.stringMatching(`^target-refused: .*${NAMESPACE_ADDRESS}`)]);
    expect([ours.ice, strayCount]).toEqual([undefined, 0]);
  });
});
