// Resources shared by a group's WebRTC participants in one worker: the peer connection engine, HTTP connections,
// compiled calls and the signaling.

import type { GroupContext } from '../../api/endpoint.ts';
import { hostPortOf } from '../../base/host-port.ts';
import type { HttpCallOptions } from '../../plan/http-call-schema.ts';
import { compileTemplate } from '../../plan/template.ts';
import { isClient } from '../../protocols/clients/types.ts';
import { type CompiledRequest, compileRequest, type RequestMetrics } from '../../protocols/http/compile-request.ts';
import type { RequestStep } from '../../protocols/http/request-steps.ts';
import type { SetupRequestOptions } from '../../protocols/http/setup-requests.ts';
import { connectionSettingsOf, fileReaderOf } from '../../protocols/http/transport/connection-settings.ts';
import { createHttpTransport } from '../../protocols/http/transport/transport.ts';
import { PictureSample } from '../../protocols/media/pictures/picture-sample.ts';
import { isRelayTransport } from '../../protocols/webrtc/link/candidate.ts';
import { dataChannelLibrary } from '../../protocols/webrtc/link/library-security.ts';
import { openPeers } from '../../protocols/webrtc/peers.ts';
import type { PairQuality } from '../../protocols/webrtc/types.ts';
import { registerDataSenders } from './data-messages.ts';
import { createVisitSeries } from './metrics.ts';
import { type WebrtcOptions, webrtcBehaviorOf } from './options.ts';
import { loadEndpointProfiles, loadPublishProfile } from './publish-files.ts';
import { publishedKindsOf } from './publish-subscribe.ts';
import { webrtcTargetsOf } from './targets.ts';
import { transportAssigner, transportSharesOf } from './transports.ts';

export type WebrtcGroup = Awaited<ReturnType<typeof prepareWebrtcGroup>>;

/**
 * A server that gathers candidates before answering takes seconds. The limit is high, so that requests do not queue for
 * a connection meanwhile.
 */
const CONNECTIONS_MAX = 1_000;

export async function prepareWebrtcGroup(context: GroupContext<WebrtcOptions>, onPair: (quality: PairQuality) => void) {
  const { options, recorder, clock, health, admitTarget, wallNowMs, scenarioFolder, trace } = context;
  const { signaling, signalingOptions, capabilities, subscription } = webrtcBehaviorOf(options);
  const sends = loadPublishProfile(options, scenarioFolder);
  const { ice, data, timeout: timeoutMs } = options;
  for (const target of webrtcTargetsOf(options)) if (hostPortOf(target) !== null) admitTarget(target);
  const readFile = fileReaderOf(scenarioFolder);
  const { headers, socket } = signalingOptions as { readonly headers?: object; readonly socket?: { readonly headers?: object } };
  const link = connectionSettingsOf(context, { ...options, headers: headers ?? socket?.headers });
  const metricsOf = (name: string): RequestMetrics => ({
    add({ ended, latencyMs }, isExpected) {
      if (ended !== 'interrupted') series.request(name, ended === 'answered' ? latencyMs : null, isExpected === false, latencyMs);
    },
    giveUp() {},
  });
  const compileWithDefaults = (configured: HttpCallOptions): CompiledRequest =>
    compileRequest(configured, { method: 'POST', timeoutMs, expect: [[200, 299]], keepsBodyStart: true, metricsOf, recorder, readFile });
  const compileHookStep = (configured: SetupRequestOptions): RequestStep => ({
    call: compileWithDefaults(configured),
    think: configured.think,
    repeat: configured.repeat ?? 1,
  });
  const before = options.before.map(compileHookStep);
  const after = options.after.map(compileHookStep);
  const closeActions: (() => void)[] = [];
  const createSession = await signaling.prepare(signalingOptions, {
    context,
    timeoutMs,
    onClose: (action) => closeActions.push(action),
    isSubscriptionExplicit: options.subscribe !== undefined,
    sends,
    subscription,
    // A script can send messages of its own.
    data: data === undefined ? 'none' : data.rate === 0 && !isClient(context) ? 'listens' : 'sends',
    isTrickling: ice.trickle,
    lacksRelay:
      (ice.relayOnly || transportSharesOf(ice.transport).some(({ transport }) => isRelayTransport(transport))) && ice.servers.length === 0,
    wallNowMs,
    compileCall: compileWithDefaults,
  });
  const peers = openPeers({ clock, recorder, health, admitTarget, onPair, trace });
  const library = peers.fallback !== null || data !== undefined || capabilities.needsChannels ? dataChannelLibrary() : null;
  if (typeof library === 'string') {
    peers.close();
    throw new Error(library);
  }
  const series = createVisitSeries(recorder, peers.fallback);
  const joinedWhenNotPublishing: 'media' | 'data channel' =
    subscription.publishers > 0 && !capabilities.needsSending ? 'media' : 'data channel';
  return {
    options,
    runId: context.runId,
    clock,
    link,
    series,
    timeoutMs,
    admitTarget,
    sends,
    /** Returns `sends` with the endpoint's own audio file. */
    sendsOf: loadEndpointProfiles(options, sends, scenarioFolder),
    // The clients of one script share their name, but not their options.
    dataSenders: registerDataSenders(context, isClient(context) ? 0 : (data?.rate ?? 0), capabilities.dataRoute),
    peers,
    pictures: new PictureSample(context, options.pictures),
    createSession,
    before,
    after,
    /** The event at which a participant counts as joined. */
    joinedWhen: publishedKindsOf(sends).length > 0 ? ('connection' as const) : joinedWhenNotPublishing,
    transport: createHttpTransport({
      clock,
      admitTarget,
      connections: 'shared',
      connectionsMax: CONNECTIONS_MAX,
      keepAlive: true,
      timeoutMs,
      link,
      metrics: null,
      trace,
    }),
    iceServers: ice.servers.map(({ url, username = '', credential = '', serverName }) => ({
      url: compileTemplate(url),
      username: compileTemplate(username),
      credential: compileTemplate(credential),
      serverName,
    })),
    transportOf: transportAssigner(ice.transport),
    closeActions,
    hasAnyJoined: false,
  };
}
