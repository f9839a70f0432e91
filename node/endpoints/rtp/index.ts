// Endpoint type `rtp`: plain RTP streams without signaling, to and from addresses given by the scenario or returned by
// meeting provisioning. options.ts has the schema, and participant.ts runs a session.

import type { EndpointFactory, EndpointType, GroupContext } from '../../api/endpoint.ts';
import type { DerivedFiles } from '../../api/user-code.ts';
import { ok, type Problem, type Result } from '../../base/errors.ts';
import { allResults } from '../../base/results.ts';
import { createRng } from '../../base/rng.ts';
import { compileTemplate } from '../../plan/template.ts';
import type { MediaPort } from '../../protocols/media/engine/engine-types.ts';
import { acquireEngine } from '../../protocols/media/engine/shared-engine.ts';
import { createMediaSeries, mediaMetrics } from '../../protocols/media/metrics.ts';
import { fastestCipher } from '../../protocols/media/openssl-ciphers.ts';
import { decoderNeeds } from '../../protocols/media/pictures/needs.ts';
import { PictureSample } from '../../protocols/media/pictures/picture-sample.ts';
import { resolveStream, streamWarnings } from '../../protocols/media/resolve-stream.ts';
import {
  checkStream,
  codecsOf,
  loadScripts,
  type MediaFileAccess,
  streamPacketsPerSecond,
  streamWireBps,
} from '../../protocols/media/stream-scripts.ts';
import { PICTURE_METRICS } from '../../stats/metrics/picture-metrics.ts';
import { byTag } from '../../stats/metrics/tagged-series.ts';
import { sum } from '../../stats/numbers.ts';
import { optionsSchema, type RtpOptions, type RtpStreamOptions } from './options.ts';
import { type CompiledStream, HOST_PORT, type RtpGroup, RtpParticipant } from './participant.ts';

/** The same CPU cost per packet as for `sip`. */
const MILLICORES_PER_PACKET = 0.009;
const MILLICORES_IDLE = 0.02;

/** The schema guarantees that exactly one of the two is set. */
const configuredMediaOf = ({ audio, video }: RtpStreamOptions) =>
  (audio || video || 'audio-80k') as Exclude<RtpStreamOptions['audio'] | RtpStreamOptions['video'], false | undefined>;

const kindOf = ({ audio }: RtpStreamOptions): 'audio' | 'video' => (audio ? 'audio' : 'video');

function resolveFiles(options: RtpOptions, environment: DerivedFiles): Result<RtpOptions> {
  const resolved = allResults(
    options.streams.map((stream, index) => resolveStream(stream[kindOf(stream)], `streams[${index}].${kindOf(stream)}`, environment)),
  );
  if (!resolved.ok) return resolved;
  return ok({ ...options, streams: options.streams.map((stream, index) => ({ ...stream, [kindOf(stream)]: resolved.value[index] })) });
}

function check({ streams }: RtpOptions, fileAccess: MediaFileAccess): Problem[] {
  const problems: Problem[] = [];
  streams.forEach((stream, index) => {
    for (const key of ['to', 'rtcpTo'] as const) {
      const address = stream[key];
      if (address === undefined || address.includes('${') || HOST_PORT.test(address)) continue;
      const hint = 'use host:port, e.g. 10.0.0.6:40000';
      problems.push({ code: 'QUILT_RTP_ADDRESS', message: `not an address: ${address}`, key: `streams[${index}].${key}`, hint });
    }
    for (const kind of ['audio', 'video'] as const) {
      problems.push(...checkStream(stream[kind] ?? false, `streams[${index}].${kind}`, fileAccess));
    }
  });
  return problems;
}

async function prepare(context: GroupContext<RtpOptions>): Promise<EndpointFactory> {
  const { options, recorder, clock, health, admitTarget, scenarioFolder } = context;
  for (const { to } of options.streams) if (!to.includes('${')) admitTarget(to);
  const rng = createRng(Math.floor(clock.nowMs() * 1000) ^ process.pid);
  const { engine, release } = acquireEngine({ nowMs: clock.nowMs, random: rng.float, health }, clock);
  let shared: MediaPort | null = null;
  const close = (): void => {
    shared?.close();
    release();
  };
  try {
    const open = (): Promise<MediaPort> => engine.openPort({ host: '0.0.0.0', isMuxed: options.rtcpMux });
    if (options.ports === 'shared') shared = await open();
    const sharedPortHandle = shared && { ...shared, close: () => {} };
    const failures = byTag((cause) => recorder.counter('rtp_failures', { cause }));
    const group: RtpGroup = {
      ...context,
      streams: options.streams.map((stream) => compileStream(stream, scenarioFolder, recorder)),
      engine,
      pictures: new PictureSample({ clock, recorder }, options.pictures),
      openPort: () => (sharedPortHandle === null ? open() : Promise.resolve(sharedPortHandle)),
      countFailure: (cause) => failures(cause).add(1),
    };
    return {
      create: (endpoint) => new RtpParticipant(group, endpoint),
      flush: () => engine.flush(),
      close: async () => close(),
    };
  } catch (error) {
    close();
    throw error;
  }
}

function compileStream(stream: RtpStreamOptions, scenarioFolder: string, recorder: GroupContext<RtpOptions>['recorder']): CompiledStream {
  const configured = configuredMediaOf(stream);
  const codec = codecsOf(configured)[0]!;
  const scriptFor = loadScripts(configured, scenarioFolder);
  const { to, rtcpTo, payloadType, receive, srtp } = stream;
  // Otherwise, the first stream would wait for the cipher's self-test.
  if (srtp !== undefined) fastestCipher();
  return {
    to: compileTemplate(to),
    rtcpTo: rtcpTo === undefined ? null : compileTemplate(rtcpTo),
    scriptOf: (endpointIndex) => scriptFor(codec.name, null, false, endpointIndex)!,
    payloadType: payloadType ?? codec.payloadType,
    isReceiving: receive,
    srtp: srtp === undefined ? null : { send: compileTemplate(srtp.send), receive: compileTemplate(srtp.receive) },
    series: createMediaSeries(recorder, 'rtp', kindOf(stream)),
  };
}

export const endpointType: EndpointType<RtpOptions> = {
  type: 'rtp',
  summary: 'plain RTP streams to and from given addresses, with quality metrics',
  clientFaults: ['impairment'],
  options: optionsSchema,
  once: (options) => ({ options: { ...options, joinedWhen: 'media' }, notJoined: 'no media arrived' }),
  resolve: resolveFiles,
  check,
  needs: decoderNeeds,
  warnings: ({ streams }, _rawOptions, files) =>
    streams.flatMap((stream, index) => streamWarnings(configuredMediaOf(stream), `streams[${index}].${kindOf(stream)}`, files)),
  targets: ({ streams }) => streams.map(({ to }) => to),
  metrics: [
    { name: 'rtp_failures', kind: 'counter', unit: 'count', help: 'failed streams', tags: ['cause'] },
    ...mediaMetrics('rtp'),
    ...PICTURE_METRICS,
  ],
  costMillicores: ({ streams }) =>
    MILLICORES_IDLE + streams.reduce((sum, stream) => sum + streamPacketsPerSecond(configuredMediaOf(stream)), 0) * MILLICORES_PER_PACKET,
  traffic({ streams }) {
    const bpsOf = (subset: typeof streams): number => sum(subset.map((stream) => streamWireBps(configuredMediaOf(stream))));
    return { sentBps: bpsOf(streams), receivedBps: bpsOf(streams.filter(({ receive }) => receive)) };
  },
  prepare,
};
