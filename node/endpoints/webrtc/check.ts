// Validation across keys: checks that the chosen signaling supports the requested behavior, and that referenced files
// exist.

import type { ValidationEnvironment } from '../../api/endpoint.ts';
import type { Problem } from '../../base/errors.ts';
import { connectionSettingsProblems } from '../../protocols/http/transport/connection-settings.ts';
import { servesTransport } from '../../protocols/webrtc/link/address-gate.ts';
import { isRelayTransport } from '../../protocols/webrtc/link/candidate.ts';
import { type WebrtcOptions, webrtcBehaviorOf } from './options.ts';
import { publishedFileProblems } from './publish-files.ts';
import { publishedKindsOf } from './publish-subscribe.ts';
import { transportSharesOf } from './transports.ts';

export function checkWebrtcOptions(options: WebrtcOptions, environment: ValidationEnvironment): Problem[] {
  const { signaling, signalingOptions } = webrtcBehaviorOf(options);
  return [
    ...connectionSettingsProblems(options, environment),
    ...(signaling.check?.(signalingOptions) ?? []).map((problem) => ({ ...problem, key: `${signaling.name}.${problem.key}` })),
    ...capabilityProblems(options),
    ...audioProblems(options),
    ...publishedFileProblems(options, environment),
  ];
}

function audioProblems({ publish }: WebrtcOptions): Problem[] {
  const audio = typeof publish === 'object' && publish.audio;
  if (!audio || audio.codec === undefined || audio.codec === 'opus') return [];
  const message = `${audio.codec} always sends 64 kbit/s`;
  return (['rate', 'dtx'] as const)
    .filter((key) => audio[key])
    .map((key) => ({ code: 'QUILT_MEDIA_STREAM', key: `publish.audio.${key}`, message, hint: 'remove it, or use codec: opus' }));
}

function capabilityProblems(options: WebrtcOptions): Problem[] {
  const { capabilities, sends, subscription } = webrtcBehaviorOf(options);
  const { title, publishersMax, defaults } = capabilities;
  const { data, ice, turns } = options;
  const problems: Problem[] = [];
  const addProblem = (key: string, message: string, hint = 'remove it'): void =>
    void problems.push({ code: 'QUILT_WEBRTC_ROLE', key, message, hint });
  const kinds = publishedKindsOf(sends);
  const unsendable = kinds.filter((kind) => !capabilities.sends.includes(kind));
  if (unsendable.length > 0)
    addProblem('publish', `${title} does not accept ${unsendable.join(' or ')}`, `use publish: ${defaults.profile}`);
  if (kinds.length === 0 && data === undefined) {
    if (capabilities.needsSending) addProblem('publish', `${title} requires the endpoint to publish`, `use publish: ${defaults.profile}`);
    else if (subscription.publishers === 0) addProblem('subscribe', 'the endpoint neither publishes nor subscribes', 'use subscribe: 1');
  }
  if (subscription.publishers > publishersMax)
    addProblem('subscribe', `${title} has ${publishersMax === 0 ? 'no publishers' : `only ${publishersMax}`} to subscribe to`);
  if (subscription.layer !== undefined && !capabilities.hasLayers)
    addProblem('subscribe.layer', `${title} does not support layer selection`);
  if (options.ortc !== undefined) {
    if (options.reconnect !== undefined) addProblem('reconnect', 'ortc cannot reconnect by itself', 'start a new call in the script');
    if (data !== undefined) addProblem('data', 'with ortc, the script opens the data channels', 'use ortc: { dataChannels: true }');
  } else if (data !== undefined && !capabilities.hasData) addProblem('data', `${title} does not support data channels`);
  if (ice.restartEvery !== undefined && !capabilities.hasRestart) addProblem('ice.restartEvery', `${title} cannot restart ICE`);
  if (ice.trickle && !capabilities.hasTrickle) addProblem('ice.trickle', `${title} does not support trickle ICE`);
  if (ice.relayOnly && !capabilities.advertisesRelays && ice.servers.every(({ url }) => url.startsWith('stun:')))
    addProblem('ice.relayOnly', 'no TURN relay is configured', 'add a TURN server under ice.servers');
  for (const { transport } of transportSharesOf(ice.transport)) {
    const isAdvertised = ice.servers.length === 0 && capabilities.advertisesRelays;
    if (!isRelayTransport(transport)) {
      if (ice.relayOnly) addProblem('ice.transport', `${transport} uses no relay, but ice.relayOnly is set`, 'remove ice.relayOnly');
    } else if (!isAdvertised && !ice.servers.some(({ url }) => servesTransport(url, transport))) {
      const url = transport === 'turn-tls' ? 'turns:HOST:5349' : `turn:HOST:3478?transport=${transport.slice('turn-'.length)}`;
      addProblem('ice.transport', `no ICE server provides ${transport}`, `add a server with a URL such as ${url} under ice.servers`);
    }
  }
  for (const key of [turns && 'turns', capabilities.audioKey])
    if (key !== undefined && sends.audio === null) addProblem(key, `${key} requires the endpoint to publish audio`);
  return problems;
}
