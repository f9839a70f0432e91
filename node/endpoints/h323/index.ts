// Endpoint type `h323`: room systems that register and place or answer calls, with quality measurement for audio, video
// and content. options.ts has the schema, room-system.ts a participant's signaling, call-adapter.ts one call, and
// channels.ts its media. The H.323 stack is loaded only by workers that run such a group.

import type { EndpointType, ValidationEnvironment } from '../../api/endpoint.ts';
import type { Problem } from '../../base/errors.ts';
import { uriHost } from '../../base/host-port.ts';
import type { HeldConnectionsByUrl } from '../../plan/held-connections.ts';
import { callMediaWarnings, callMillicores, checkCallMedia, resolveCallMedia } from '../../protocols/calls/media-options.ts';
import { callMetrics, registerMetrics, requestMetrics } from '../../protocols/calls/metrics.ts';
import { callOnce } from '../../protocols/calls/once.ts';
import { callTraffic } from '../../protocols/calls/traffic.ts';
import { mediaMetrics } from '../../protocols/media/metrics.ts';
import { decoderNeeds } from '../../protocols/media/pictures/needs.ts';
import { streamBitsPerSecond } from '../../protocols/media/stream-scripts.ts';
import { MEETING_METRICS } from '../../stats/metrics/meeting-metrics.ts';
import { PICTURE_METRICS } from '../../stats/metrics/picture-metrics.ts';
import { h323StreamsOf, parseServerAddresses, portModeOf } from './compile.ts';
import { parseCallee, parseDialedAlias } from './dial-string.ts';
import { type H323Options, optionsSchema } from './options.ts';

/** Call rate limits: one B channel, and the highest H.263 bitrate that H.245 can signal. */
const BANDWIDTH_BPS = { min: 64_000, max: 19_200_000 };

const isLiteral = (text: string | undefined): text is string => text !== undefined && !text.includes('${');

function check(options: H323Options, environment: ValidationEnvironment): Problem[] {
  const problems: Problem[] = [];
  const addProblem = (key: string, message: string, hint: string): void => {
    problems.push({ code: 'QUILT_H323_OPTION', message, key, hint });
  };
  const { call, from = [], register, auth, listenPort, bandwidth, media } = options;
  const { server, gatekeeper } = parseServerAddresses(options);
  if (server === null)
    addProblem(
      'server',
      `not an H.323 server: ${options.server}`,
      'use h323:HOST or h323:HOST:PORT, the same for the whole group; put the room under call',
    );
  if (gatekeeper === null && register?.gatekeeper !== undefined)
    addProblem(
      'register.gatekeeper',
      `invalid gatekeeper address: ${register.gatekeeper}`,
      'use HOST or HOST:PORT, the same for the whole group',
    );
  if (server !== null && isLiteral(call) && parseCallee(call, server, server.host) === null)
    addProblem('call', `not an H.323 address: ${call}`, 'use ALIAS, h323:ALIAS@HOST, HOST##ALIAS or h323:HOST');
  if ([from].flat().some((alias) => isLiteral(alias) && parseDialedAlias(alias) === null))
    addProblem('from', 'an alias must have 1 to 256 characters', 'use a number or a name');
  if (auth !== undefined && register === undefined)
    addProblem('auth', 'auth applies only to gatekeeper registration', 'add register: {}, or put a meeting PIN under pin');
  if (call === undefined && register === undefined && listenPort === undefined)
    addProblem(
      'call',
      'these endpoints neither place calls nor can be called',
      'add call to place calls, or register or listenPort to receive them',
    );
  if (media.content === false && options.do.some((step) => 'content' in step))
    addProblem('do', 'the content step needs a content stream', 'add content: video-150k under media');
  if (bandwidth !== undefined && (bandwidth < BANDWIDTH_BPS.min || bandwidth > BANDWIDTH_BPS.max))
    addProblem('bandwidth', `call bandwidth of ${bandwidth} bit/s is out of range`, 'use 64k to 19.2M, such as 768k');
  return [...problems, ...checkCallMedia(h323StreamsOf(options), environment, 'QUILT_H323_OPTION')];
}

function bandwidthWarnings(options: H323Options): Problem[] {
  const { bandwidth, media } = options;
  if (bandwidth === undefined || (typeof media.video === 'object' && 'pcap' in media.video)) return [];
  const videoBps = streamBitsPerSecond(h323StreamsOf(options).video);
  if (videoBps <= bandwidth) return [];
  const message = `the signaled bandwidth is ${bandwidth} bit/s, but video alone uses ${videoBps} bit/s`;
  return [{ code: 'QUILT_ODD_VALUE', message, key: 'bandwidth', hint: 'media.video sets the rate that is sent' }];
}

/** Returns the literal addresses, plus all ports of their hosts, because H.245 and media ports are only known during a call. */
function targetsOf(options: H323Options): string[] {
  const { server, gatekeeper } = parseServerAddresses(options);
  const callee = server !== null && isLiteral(options.call) ? parseCallee(options.call, server, server.host) : null;
  return [server, gatekeeper, callee?.address].flatMap((hostPort) =>
    hostPort ? [`${uriHost(hostPort.host)}:${hostPort.port}`, `${uriHost(hostPort.host)}:*`] : [],
  );
}

/** Every socket counts as an open file, but only a call's sockets connect to the target. */
function connections(options: H323Options): HeldConnectionsByUrl {
  const callSockets = options.tunnelling ? 1 : 2;
  const terminalSockets = options.register !== undefined ? 2 : options.call === undefined ? 1 : 0;
  const mediaSockets = portModeOf(options) === 'own' ? 2 * Object.values(h323StreamsOf(options)).filter(Boolean).length : 0;
  const url = targetsOf(options)[0] ?? '';
  return { each: callSockets + terminalSockets + mediaSockets, areSpread: false, places: [{ url, each: callSockets, areSpread: false }] };
}

const callMetricDeclarations = callMetrics('h323', { answer: 'its Connect, admission included', ringing: 'Alerting', request: 'Setup' });

export const endpointType: EndpointType<H323Options> = {
  type: 'h323',
  summary: 'H.323 room system: registers and places or answers calls, with quality metrics for audio, video and content',
  clientFaults: ['cut', 'impairment'],
  options: optionsSchema,
  once: (options, stayMs) => callOnce(options, stayMs, 'h323'),
  resolve: (options, environment) => resolveCallMedia(options, environment, { codecs: ['H264'], isBaselineOnly: true }),
  check,
  needs: ({ media }) => decoderNeeds(media),
  warnings: (options, _rawOptions, files) => [...bandwidthWarnings(options), ...callMediaWarnings(options.media, files)],
  connections,
  targets: targetsOf,
  metrics: [
    // The first trend is the type's primary latency metric.
    ...callMetricDeclarations.filter(({ name }) => name === 'h323_call_setup'),
    ...callMetricDeclarations.filter(({ name }) => name !== 'h323_call_setup'),
    ...registerMetrics('h323', { answer: 'its confirmation, discovery included', request: 'RRQ' }),
    ...requestMetrics('h323'),
    ...mediaMetrics('h323'),
    ...MEETING_METRICS,
    ...PICTURE_METRICS,
  ],
  costMillicores: (options) => callMillicores(h323StreamsOf(options)),
  traffic: (options, context) => callTraffic(options, h323StreamsOf(options), context),
  prepare: async (context) => (await import('./group.ts')).prepareH323(context),
};
