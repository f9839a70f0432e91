// A script for network-namespace.ts that makes calls between our peer connection and a page of the `browser` endpoint type.
// It responds to each CallInit on its IPC channel with the metrics of both sides and Chromium's final statistics. The calls
// share this process, because loading the sources and Playwright takes seconds. Each has its own Chromium.

import { execFileSync } from 'node:child_process';
import { createSocket } from 'node:dgram';
import { on, once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { monotonicNowMs, wallNowMs } from '../../../node/adapters/clock.ts';
import type { EndpointContext, EndpointFactory } from '../../../node/api/endpoint.ts';
import { assert } from '../../../node/base/assert.ts';
import { createRng } from '../../../node/base/rng.ts';
import { endpointType } from '../../../node/endpoints/browser/index.ts';
import { optionsSchema } from '../../../node/endpoints/webrtc/options.ts';
import { loadPublishProfile, resolvePublishedFiles } from '../../../node/endpoints/webrtc/publish-files.ts';
import type { RtcVideoCodec } from '../../../node/protocols/media/codec/video/types.ts';
import { openPeers } from '../../../node/protocols/webrtc/peers.ts';
import { PUBLISH_PROFILES } from '../../../node/protocols/webrtc/profiles.ts';
import type { PublishProfile } from '../../../node/protocols/webrtc/types.ts';
import { createAdmission } from '../../../node/runtime/worker/target-allowlist.ts';
import { createTimers } from '../../../node/runtime/worker/timers.ts';
import { seriesLabel } from '../../../node/stats/series.ts';
import { createStatistics, type Statistics } from '../../../node/stats/stats.ts';
import { derivedFilesIn } from '../../../tools/bench/shared/derived-files.ts';
import { NAMESPACE_ADDRESS } from '../faults/network-namespace.ts';
import { createSessionAccount } from '../session-account.ts';
import { until } from '../until.ts';

export interface CallInit {
  readonly codec: RtcVideoCodec;
  readonly offerer: 'we' | 'chromium';
  readonly isLayered: boolean;
  /** Publishes the built-in clip and speech. */
  readonly hasFiles?: boolean;
  /** Drops every nth video packet in both directions. */
  readonly dropsEvery?: number;
  /** Leaves our address out of the browser's targets, and ignores the browser's candidates. */
  readonly isUnlisted?: boolean;
}

/** Value by series: the mean of a trend, the ratio of a rate, or the sum of a counter. */
type MetricValues = Readonly<Record<string, number>>;

export interface CallResult {
  readonly ours: MetricValues;
  readonly browser: MetricValues;
  /** Keyed by type and kind, such as `inbound-rtp video`. */
  readonly stats: Readonly<Record<string, MetricValues>>;
  readonly troubles: readonly string[];
  readonly publishers: readonly string[];
  /** Number of packets received by the page's STUN server, which is not a target. */
  readonly strayCount: number;
}

const CALL_MS = 7_000;

const pageOf = (call: CallInit): string => `<video autoplay></video><script type="module">
  const post = async (path, body) => (await fetch(path, { method: 'POST', body })).text();
  const pc = new RTCPeerConnection({ bundlePolicy: 'max-bundle', iceServers: [{ urls: 'stun:127.0.0.1:3478' }] });
  pc.ontrack = ({ streams }) => { document.querySelector('video').srcObject = streams[0]; };
  pc.onicecandidate = ({ candidate }) => candidate && post('/candidate', candidate.candidate);
  const camera = await navigator.mediaDevices.getUserMedia({ audio: true, video: { width: 320, height: 180, frameRate: 15 } });
  for (const track of camera.getTracks()) pc.addTrack(track, camera);
  if (${call.offerer === 'we'}) await pc.setRemoteDescription({ type: 'offer', sdp: await post('/offer') });
  const isWanted = ({ mimeType }) => Number(mimeType === 'video/${call.codec}');
  pc.getTransceivers()[1].setCodecPreferences(RTCRtpReceiver.getCapabilities('video').codecs.sort((a, b) => isWanted(b) - isWanted(a)));
  await pc.setLocalDescription();
  // The next report after connecting is stale, as it is whenever the connection takes less time than Chromium's cache lasts.
  const stale = await pc.getStats();
  pc.getStats = async () => (pc.connectionState === 'connected' && delete pc.getStats, stale);
  const sdp = await post('/description', pc.localDescription.sdp);
  if (sdp) await pc.setRemoteDescription({ type: 'answer', sdp });
  await new Promise((resolve) => setTimeout(resolve, ${CALL_MS}));
  const report = await pc.getStats();
  const all = [...report.values()].filter((each) => each.kind || each.availableOutgoingBitrate);
  const named = all.map((each) => [(each.type + ' ' + (each.kind ?? '')).trim(), { ...each, codec: report.get(each.codecId)?.mimeType }]);
  await post('/stats', JSON.stringify(Object.fromEntries(named)));
</script>`;

function metricValuesOf(statistics: Statistics): MetricValues {
  const values: Record<string, number> = {};
  for (const { metric, tags, data } of statistics.snapshot().series) {
    const label = seriesLabel(metric.replace('webrtc_', ''), tags);
    if (data.kind === 'trend') values[label] = data.sum / data.count;
    if (data.kind === 'rate') values[label] = data.pass / data.total;
    if (data.kind === 'counter') values[label] = data.sum;
  }
  return values;
}

function setPacketLoss(dropsEvery: number): void {
  const rule = `udp length > 300 @th,64,2 2 numgen inc mod ${dropsEvery} == ${dropsEvery - 1} drop`;
  execFileSync('nft', [`table inet call { chain in { type filter hook input priority 0; ${rule}; }; }`]);
}

const troubles: string[] = [];
const reportProblem = (cause: string, detail: string): void => void troubles.push(`${cause}: ${detail}`);
const noop = (): void => {};
const clock = createTimers({ nowMs: monotonicNowMs, onFired: noop, onError: (error) => reportProblem('fault', String(error)) });
const health = { taint: noop, socketDrops: noop };
const folder = mkdtempSync(join(tmpdir(), 'quilt-call-'));

function profileOf({ codec, isLayered, hasFiles }: CallInit): PublishProfile {
  const { audio, video } = PUBLISH_PROFILES['camera-360p'];
  if (!hasFiles) return { audio, video: { ...video, codecs: [codec], isLayered } };
  const publish = { audio: { file: 'builtin' }, video: { file: 'builtin', codec } };
  const options = resolvePublishedFiles(optionsSchema.parse({ whip: { url: 'http://127.0.0.1/' }, publish }), derivedFilesIn(folder));
  assert(options.ok, 'the built-in clip resolves');
  return loadPublishProfile(options.value, folder);
}

const openPeer = (peers: ReturnType<typeof openPeers>, call: CallInit) =>
  peers.open({
    name: 'light',
    rng: createRng(1),
    dueMs: clock.nowMs(),
    sends: profileOf(call),
    receives: { audio: 1, video: 1 },
    toward: NAMESPACE_ADDRESS,
    iceServers: [],
    isRelayOnly: false,
    ports: 'own',
    channels: null,
    timeoutMs: 60_000,
    onConnected: noop,
    onProblem: reportProblem,
    onFailed: ({ cause, detail }) => reportProblem(cause, detail),
  });

/** A description has the candidates that Chromium happened to gather before the page read it. */
const withoutCandidates = (sdp: string): string => sdp.replace(/^a=(candidate:|end-of-candidates).*\r?\n/gm, '');

async function servePage(
  call: CallInit,
  peer: ReturnType<typeof openPeer>,
  onStats: (stats: CallResult['stats']) => void,
): Promise<Server> {
  const routes: Record<string, (body: string) => unknown> = {
    '/': () => pageOf(call),
    '/offer': () => peer.offer(),
    '/description': (sdp) => (call.offerer === 'we' ? peer.applyAnswer(sdp) : peer.answer(call.isUnlisted ? withoutCandidates(sdp) : sdp)),
    '/candidate': (line) => (call.isUnlisted ? '' : peer.addCandidate(line)),
    '/stats': (body) => onStats(JSON.parse(body)),
  };
  const server = createServer(async (request, response) => {
    response.setHeader('content-type', 'text/html').end(await routes[request.url ?? '']?.(await text(request)));
  });
  await once(server.listen(8080, '127.0.0.1'), 'listening');
  return server;
}

const prepareBrowser = ({ isUnlisted }: CallInit, recorder: Statistics) =>
  endpointType.prepare({
    group: 'real',
    options: endpointType.options.parse({ url: 'http://127.0.0.1:8080/', timeout: isUnlisted ? '5s' : '30s' }),
    recorder,
    wallNowMs,
    clock,
    health,
    admitTarget: createAdmission(['127.0.0.1:8080', ...(isUnlisted ? [] : [`${NAMESPACE_ADDRESS}:*`])]),
    workFolder: folder,
    scenarioFolder: folder,
  });

function createEndpoint(factory: EndpointFactory) {
  const context: Partial<EndpointContext> = {
    values: {},
    dueMs: clock.nowMs(),
    graceMs: 6_000,
    leaving: null,
    fail: reportProblem,
    reportGeneratorError: reportProblem,
    joined: noop,
    disconnected: noop,
    expect: createSessionAccount(clock.nowMs).expect,
  };
  return factory.create(context as EndpointContext);
}

async function makeCall(call: CallInit): Promise<CallResult> {
  troubles.length = 0;
  if (call.dropsEvery !== undefined) setPacketLoss(call.dropsEvery);
  const ourStatistics = createStatistics();
  const peers = openPeers({ clock, health, recorder: ourStatistics, admitTarget: createAdmission([`${NAMESPACE_ADDRESS}:*`]) });
  let stats: CallResult['stats'] | undefined;
  const server = await servePage(call, openPeer(peers, call), (posted) => {
    stats = posted;
  });
  let strayCount = 0;
  const stun = createSocket('udp4', () => strayCount++).bind(3478, '127.0.0.1');

  const browserStatistics = createStatistics();
  const factory = await prepareBrowser(call, browserStatistics);
  const endpoint = createEndpoint(factory);
  const endpointDone = endpoint.run();
  await until('the call is over', () => stats !== undefined || troubles.length > 0, 80_000);
  const callProblems = [...troubles];
  endpoint.leave?.();
  await endpointDone;
  peers.close();
  await factory.close();
  stun.close();
  server.close().closeAllConnections();
  if (call.dropsEvery !== undefined) execFileSync('nft', ['delete table inet call']);

  const publishers = (factory.takeSeries?.() ?? []).map(({ tags }) => `${tags.publisher} ${tags.media}`).sort();
  return {
    ours: metricValuesOf(ourStatistics),
    browser: metricValuesOf(browserStatistics),
    stats: stats ?? {},
    troubles: callProblems,
    publishers,
    strayCount,
  };
}

for await (const [call] of on(process, 'message', { close: ['disconnect'] })) process.send?.(await makeCall(call));
clock.close();
rmSync(folder, { recursive: true });
