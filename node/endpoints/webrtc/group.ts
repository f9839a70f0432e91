// Resources shared by a group's WebRTC participants in one worker: the peer connection engine, HTTP connections,
// compiled calls and the signaling.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { hostPortOf } from '../../base/host-port.ts';
import type { AroundOptions } from '../../http/around.ts';
import { type Call, type CallFigures, compileCall } from '../../http/call.ts';
import { loadLink } from '../../http/link.ts';
import type { Step } from '../../http/steps.ts';
import { createTransport } from '../../http/transport.ts';
import type { CallOptions } from '../../plan/call-shape.ts';
import { compileTemplate, type Template } from '../../plan/template.ts';
import { dataChannelLibrary } from '../../webrtc/link/library-security.ts';
import { openPeers } from '../../webrtc/peers.ts';
import type { PairQuality, Peers, Profile } from '../../webrtc/types.ts';
import type { GroupContext } from '../endpoint.ts';
import type { DialogueGroup } from './dialogue.ts';
import { createSeries } from './metrics.ts';
import { behaviorOf, type WebrtcOptions } from './options.ts';
import { kindsOf } from './role.ts';
import { targetsOf } from './targets.ts';
import type { Begin } from './types.ts';

export interface Group extends DialogueGroup {
  readonly options: WebrtcOptions;
  readonly sends: Profile;
  /** The event at which a participant counts as joined. */
  readonly joinedWhen: 'connection' | 'media' | 'data channel';
  readonly peers: Peers;
  readonly iceServers: readonly Readonly<Record<'url' | 'username' | 'credential', Template>>[];
  readonly begin: Begin;
  readonly before: readonly Step[];
  readonly after: readonly Step[];
  hasAnybodyJoined: boolean;
}

/**
 * A server that gathers candidates before answering takes seconds. The limit is high, so that requests do not queue for
 * a connection meanwhile.
 */
const CONNECTIONS_MAX = 1_000;

export async function prepareGroup(context: GroupContext<WebrtcOptions>, onPair: (quality: PairQuality) => void): Promise<Group> {
  const { options, recorder, clock, health, admitTarget, wallNowMs, scenarioFolder, trace } = context;
  const { signalling, own, abilities, sends, subscription } = behaviorOf(options);
  const { ice, data, timeout: timeoutMs } = options;
  for (const target of targetsOf(options)) if (hostPortOf(target) !== null) admitTarget(target);
  const readFile = (path: string): Buffer => readFileSync(join(scenarioFolder, path));
  const link = loadLink(options, readFile);
  const figuresOf = (name: string): CallFigures => ({
    add({ ended, dueMs, endMs }, isExpected) {
      if (ended !== 'interrupted') series.request(name, ended === 'answered' ? endMs - dueMs : null, isExpected === false);
    },
    giveUp() {},
  });
  const callOf = (written: CallOptions): Call =>
    compileCall(written, { method: 'POST', timeoutMs, expect: [[200, 299]], quotesAnswers: true, figuresOf, recorder, readFile });
  const stepOf = (written: AroundOptions): Step => ({ call: callOf(written), think: written.think, repeat: written.repeat ?? 1 });
  const before = options.before.map(stepOf);
  const after = options.after.map(stepOf);
  const begin = await signalling.prepare(own, {
    sends,
    subscription,
    data: data === undefined ? 'none' : data.rate === 0 ? 'listens' : 'sends',
    isTrickling: ice.trickle,
    lacksRelay: ice.relayOnly && ice.servers.length === 0,
    wallNowMs,
    compileCall: callOf,
  });
  const peers = openPeers({ clock, recorder, health, admitTarget, onPair, trace });
  const library = peers.fallback !== null || data !== undefined || abilities.needsChannels ? dataChannelLibrary() : null;
  if (typeof library === 'string') {
    peers.close();
    throw new Error(library);
  }
  const series = createSeries(recorder, peers.fallback);
  const unpublished = subscription.publishers > 0 && !abilities.needsSending ? 'media' : 'data channel';
  return {
    options,
    clock,
    link,
    series,
    timeoutMs,
    admitTarget,
    sends,
    peers,
    begin,
    before,
    after,
    joinedWhen: kindsOf(sends).length > 0 ? 'connection' : unpublished,
    transport: createTransport({
      clock,
      admitTarget,
      connections: 'shared',
      connectionsMax: CONNECTIONS_MAX,
      keepAlive: true,
      timeoutMs,
      link,
      figures: null,
      trace,
    }),
    iceServers: ice.servers.map(({ url, username = '', credential = '' }) => ({
      url: compileTemplate(url),
      username: compileTemplate(username),
      credential: compileTemplate(credential),
    })),
    hasAnybodyJoined: false,
  };
}
