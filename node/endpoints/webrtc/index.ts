// Endpoint type `webrtc`: SFU participants, publishers and viewers that run without a browser. options.ts has the
// schema, participant.ts runs a session, and visit.ts one stay in a meeting. Each signaling protocol is a separate
// module.

import type { EndpointType, GroupContext, OncePlan } from '../../api/endpoint.ts';
import { withoutThinkTimes } from '../../plan/short-waits.ts';
import type { ClientFactory } from '../../protocols/clients/types.ts';
import { decoderNeeds } from '../../protocols/media/pictures/needs.ts';
import type { IceTransport } from '../../protocols/webrtc/link/candidate.ts';
import { peerMetrics } from '../../protocols/webrtc/metrics.ts';
import { createWorstPairs } from '../../protocols/webrtc/worst-pairs.ts';
import { MEETING_METRICS } from '../../stats/metrics/meeting-metrics.ts';
import { PICTURE_METRICS } from '../../stats/metrics/picture-metrics.ts';
import { ICE_TRANSPORT_TAG } from '../../stats/series.ts';
import { checkWebrtcOptions } from './check.ts';
import { VisitControls } from './controls.ts';
import { prepareWebrtcGroup } from './group.ts';
import { visitMetrics, withTransportTag } from './metrics.ts';
import { optionsSchema, type WebrtcOptions, webrtcBehaviorOf } from './options.ts';
import { OrtcSession } from './ortc/call.ts';
import { WebrtcParticipant } from './participant.ts';
import { publishedFileWarnings, resolvePublishedFiles } from './publish-files.ts';
import { packetsReceivedPerS, packetsSentPerS, publishedKindsOf } from './publish-subscribe.ts';
import type { OrtcOptions } from './signalling/ortc.ts';
import { webrtcTargetsOf } from './targets.ts';
import { webrtcTraffic } from './traffic.ts';
import { transportSharesOf, transportTagValues } from './transports.ts';

/**
 * CPU cost in millicores of one packet per second (sent or received), and of signaling, consent checks and RTCP.
 * `npm run bench -- webrtc-density` measures 1.6 to 1.8 millicores for a participant, for which these give 1.6.
 */
const MILLICORES_PER_PACKET = 0.0112;
const MILLICORES_IDLE = 0.07;
/** A connection with data channels runs on node-datachannel, which costs more. */
const CHANNELS_FACTOR = 4;
/** The cost of a packet relative to UDP, with a margin, because TCP cannot batch the system calls of several connections. */
const TRANSPORT_FACTORS: Readonly<Record<IceTransport, number>> = { udp: 1, tcp: 1.5, 'turn-udp': 1, 'turn-tcp': 1.5, 'turn-tls': 2 };

function costMillicores(options: WebrtcOptions): number {
  const { sends, subscription, capabilities } = webrtcBehaviorOf(options);
  const messagesPerS = (options.data?.rate ?? 0) * (1 + subscription.publishers);
  const sendsWithChannels = options.data !== undefined || (options.ortc !== undefined && capabilities.needsChannels);
  const sent = (packetsSentPerS(sends) + messagesPerS) * (sendsWithChannels ? CHANNELS_FACTOR : 1);
  const received =
    packetsReceivedPerS(sends, subscription) * (options.data !== undefined || capabilities.needsChannels ? CHANNELS_FACTOR : 1);
  const factor = transportSharesOf(options.ice.transport).reduce(
    (sum, { transport, share }) => sum + share * (TRANSPORT_FACTORS[transport] - 1),
    1,
  );
  return MILLICORES_IDLE + MILLICORES_PER_PACKET * (sent + received) * factor;
}

async function prepare(context: GroupContext<WebrtcOptions>): Promise<ClientFactory> {
  const pairs = createWorstPairs(context.group);
  const group = await prepareWebrtcGroup(context, pairs.add);
  return {
    create: (endpoint) => new WebrtcParticipant(group, endpoint),
    createClient(endpoint, { cookies }) {
      const { data, ortc } = context.options;
      const session = ortc === undefined ? null : new OrtcSession(ortc as OrtcOptions, group.sendsOf(endpoint.endpointIndex));
      return new WebrtcParticipant(group, endpoint, cookies, new VisitControls(data !== undefined, session));
    },
    flush: () => group.peers.flush(),
    takeSeries: pairs.takeSeries,
    close() {
      for (const action of group.closeActions) action();
      group.peers.close();
      return group.transport.close();
    },
  };
}

function once(configured: WebrtcOptions, stayMs: number): OncePlan<WebrtcOptions> {
  const { signaling, signalingOptions, sends } = webrtcBehaviorOf(configured);
  const { before, after, joinTimeout } = configured;
  const options = { ...configured, before: withoutThinkTimes(before), after: withoutThinkTimes(after), reconnect: undefined };
  if (signaling.once === undefined) return { options, headStartMs: publishedKindsOf(sends).length > 0 ? joinTimeout / 2 : undefined };
  return { options: { ...options, [signaling.name]: signaling.once(signalingOptions, stayMs) }, endsItself: true };
}

export const endpointType: EndpointType<WebrtcOptions> = {
  type: 'webrtc',
  summary: 'WebRTC participant without a browser: publishes and subscribes, with quality metrics',
  clientFaults: ['cut', 'impairment'],
  options: optionsSchema,
  once,
  resolve: resolvePublishedFiles,
  check: checkWebrtcOptions,
  needs: decoderNeeds,
  clientOnlyKey: ({ ortc }) => (ortc === undefined ? undefined : 'ortc'),
  warnings: publishedFileWarnings,
  targets: webrtcTargetsOf,
  metrics: [...peerMetrics.map(withTransportTag), ...visitMetrics, ...MEETING_METRICS, ...PICTURE_METRICS],
  metricsOf: (options) => webrtcBehaviorOf(options).signaling.metrics ?? [],
  tagValues: ({ ice }) => ({ [ICE_TRANSPORT_TAG]: transportTagValues(ice.transport) }),
  names: ['sdp.offer', 'sdp.answer', 'candidate', 'candidate.mid'],
  costMillicores,
  traffic: webrtcTraffic,
  sendsTraceContext: true,
  prepare,
};
