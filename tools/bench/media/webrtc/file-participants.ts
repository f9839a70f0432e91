// The WebRTC part of `media-file`: participants that publish the built-in clip and speech to the Janus EchoTest and receive
// them back, against participants with the still image and the tone at the same bitrates.

import { assert } from '../../../../node/base/assert.ts';
import { BUILTIN_CLIP } from '../../../../node/protocols/media/clip/options.ts';
import { resolveClip } from '../../../../node/protocols/media/clip/resolve.ts';
import type { ClipCodec, ClipSummary } from '../../../../node/protocols/media/clip/types.ts';
import { derivedFilesIn } from '../../shared/derived-files.ts';
import { measureDeltas } from '../harness/deltas.ts';
import { sleep } from '../harness/harness.ts';
import type { Contender } from '../harness/rounds.ts';
import { groupOf, startParticipants, withJanus } from './janus-participants.ts';

export const PARTICIPANTS = 100;
/** With fewer packets echoed, the two loads would not be comparable. */
const RECEIVED_FRACTION_MIN = 0.95;
const RAMP_S = 3;
/** The load's delayed start, the ramp, and time for the compiler to optimize. */
const WARM_UP_MS = (2 + RAMP_S + 4) * 1000;

function builtinOf(codec: ClipCodec, folder: string): ClipSummary {
  const summary = resolveClip({ file: BUILTIN_CLIP, codecs: [codec] }, derivedFilesIn(folder), 'file');
  assert(summary.ok, 'the built-in clip resolves');
  return summary.value;
}

const files = (): object => ({ audio: { file: BUILTIN_CLIP }, video: { file: BUILTIN_CLIP, codec: 'VP8', adaptive: false } });

function synthetic(folder: string): object {
  const { rateBps, framesPerSecond, keyIntervalMsMax } = builtinOf('VP8', folder);
  const rateOf = (bps: number): string => `${Math.round(bps / 1000)}kbit`;
  return {
    audio: { rate: rateOf(builtinOf('opus', folder).rateBps) },
    video: { codec: 'VP8', rate: rateOf(rateBps), frameRate: framesPerSecond, keyFrameEvery: `${keyIntervalMsMax}ms`, adaptive: false },
  };
}

export const webrtcContenders = (seconds: number): Contender[] =>
  Object.entries({ file: files, synthetic }).map(([name, publishOf]) => ({
    name,
    run: () =>
      withJanus(async (harness, janus) => {
        const behavior = { janus: { url: janus.url, plugin: 'echotest' }, publish: publishOf(harness.folder) };
        const worker = await startParticipants(harness, janus, { people: groupOf(PARTICIPANTS, RAMP_S, behavior) });
        await sleep(WARM_UP_MS);
        const { cpuSeconds, elapsedMs, tally } = await measureDeltas(worker, seconds);
        const rateOf = (metric: string): number => (tally.sum(`webrtc_${metric}`) * 1000) / elapsedMs / PARTICIPANTS;
        if (rateOf('packets_received') < RECEIVED_FRACTION_MIN * rateOf('packets_sent'))
          throw new Error('this machine cannot run both Janus and this many participants');
        const packets = `${rateOf('packets_sent').toFixed(1)} packets/s sent and ${rateOf('packets_received').toFixed(1)} received`;
        const words = `each with ${((8 * rateOf('bytes_sent')) / 1000).toFixed(0)} kbit/s, ${packets}`;
        return { figure: (PARTICIPANTS * elapsedMs) / 1000 / cpuSeconds, words };
      }),
  }));
