// Instrumentation that runs in every document before the page's own scripts. Each function is injected as source text,
// so it may use only its arguments. The functions observe the page and send raw data (messages.ts); the worker computes
// the metrics.

import type {
  PagePeerConnection,
  PagePerformanceEntry,
  PageRtcConfiguration,
  PageRtcStats,
  PageRtcStatsReport,
  PageWindow,
} from './in-page-types.ts';
import type { PageReceiverReport } from './messages.ts';

/** Reports each Web Vital whenever it changes. */
function watchVitals(window: PageWindow): void {
  if (window.top !== window || !window.location.protocol.startsWith('http')) return;
  const notify = (name: string, value = 0): unknown => window.quiltReport({ what: 'vital', name, value });
  const observe = (type: string, onEntry: (entry: PagePerformanceEntry) => void): void =>
    new window.PerformanceObserver((list) => list.getEntries().forEach(onEntry)).observe({ type, buffered: true, durationThreshold: 16 });
  notify('ttfb', window.performance.getEntriesByType('navigation')[0]?.responseStart);
  notify('cls', 0);
  observe('paint', ({ name, startTime }) => name === 'first-contentful-paint' && notify('fcp', startTime));
  observe('largest-contentful-paint', ({ startTime }) => notify('lcp', startTime));
  observe('first-input', ({ duration }) => notify('inp', duration));
  observe('event', ({ interactionId, duration }) => interactionId > 0 && notify('inp', duration));
  // CLS session window: shifts accumulate while they are less than one second apart, for at most five seconds.
  let shiftWindow = { fromMs: 0, lastMs: Number.NEGATIVE_INFINITY, sum: 0 };
  observe('layout-shift', ({ hadRecentInput, startTime, value }) => {
    if (hadRecentInput) return;
    const isSameWindow = startTime - shiftWindow.lastMs < 1000 && startTime - shiftWindow.fromMs < 5000;
    shiftWindow = {
      fromMs: isSameWindow ? shiftWindow.fromMs : startTime,
      lastMs: startTime,
      sum: (isSameWindow ? shiftWindow.sum : 0) + value,
    };
    notify('cls', shiftWindow.sum);
  });
}

interface PeerGuard {
  readonly filterConfiguration: (configuration?: PageRtcConfiguration) => PageRtcConfiguration;
  /** Returns true if the connection received remote candidates and none of them was an allowed target. */
  readonly areAllCandidatesBlocked: (connection: PagePeerConnection) => boolean;
}

/** Enforces the target allowlist (P7) for UDP, which bypasses the proxy. ICE servers and candidates that are not targets are removed. */
function guardPeers(window: PageWindow, patterns: readonly RegExp[]): PeerGuard {
  const hasAllowedCandidate = new WeakMap<PagePeerConnection, boolean>();
  const isAllowed = (hostPort: string): boolean => {
    const isTarget = patterns.some((pattern) => pattern.test(hostPort.toLowerCase()));
    if (!isTarget) void window.quiltReport({ what: 'refused', hostPort });
    return isTarget;
  };
  const isServerAllowed = (url: string): boolean => {
    const [, secure, host, port] = /^(?:stun|turn)(s?):(.*?)(?::(\d+))?(?:\?.*)?$/i.exec(url) ?? [];
    return isAllowed(`${host}:${port ?? (secure ? 5349 : 3478)}`);
  };
  const isCandidateAllowed = (connection: PagePeerConnection, line: string): boolean => {
    const [host = '', port] = line.trim().split(' ').slice(4);
    const isTarget = isAllowed(host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`);
    hasAllowedCandidate.set(connection, isTarget || hasAllowedCandidate.get(connection) === true);
    return isTarget;
  };
  const filterConfiguration: PeerGuard['filterConfiguration'] = (configuration) => {
    const servers = (configuration?.iceServers ?? []).map((server) => ({ ...server, urls: [server.urls].flat().filter(isServerAllowed) }));
    return { ...configuration, iceServers: servers.filter(({ urls }) => urls.length > 0) };
  };
  const { prototype } = window.RTCPeerConnection;
  const { setConfiguration, setRemoteDescription, addIceCandidate } = prototype;
  prototype.setConfiguration = function (configuration) {
    setConfiguration.call(this, filterConfiguration(configuration));
  };
  prototype.setRemoteDescription = function ({ type, sdp }, ...callbacks) {
    const filteredSdp = sdp?.replace(/^a=candidate:.*\r?\n?/gm, (line) => (isCandidateAllowed(this, line) ? line : ''));
    return setRemoteDescription.call(this, { type, sdp: filteredSdp }, ...callbacks);
  };
  prototype.addIceCandidate = function (...args) {
    const line = args[0]?.candidate;
    return line && !isCandidateAllowed(this, line) ? Promise.resolve() : addIceCandidate.apply(this, args);
  };
  return { filterConfiguration, areAllCandidatesBlocked: (connection) => hasAllowedCandidate.get(connection) === false };
}

/** Reports the duration of each join phase, starting when the page creates the connection, or the cause of its failure. */
function watchJoin(window: PageWindow, connection: PagePeerConnection, guard: PeerGuard, timeoutMs: number): void {
  const clock = window.performance;
  const createdMs = clock.now();
  const pendingPhases = ['signalling', 'ice', 'dtls'];
  let lastMs = createdMs;
  let hasFailed = false;
  const completePhase = (phase: string): void => {
    for (const name of pendingPhases.splice(0, pendingPhases.indexOf(phase) + 1)) {
      void window.quiltReport({ what: 'phase', name, ms: clock.now() - lastMs });
      lastMs = clock.now();
      if (name === 'dtls') void window.quiltReport({ what: 'phase', name: 'join', ms: lastMs - createdMs });
      // Without candidates, Chromium waits forever.
      if (name === 'signalling') setTimeout(() => pendingPhases.length > 0 && fail(), timeoutMs);
    }
  };
  const fail = (): void => {
    if (hasFailed || connection.signalingState === 'closed') return;
    hasFailed = true;
    const iceCause = guard.areAllCandidatesBlocked(connection) ? 'target-refused' : 'ice-failed';
    const cause = pendingPhases.includes('ice') ? iceCause : pendingPhases.includes('dtls') ? 'dtls-failed' : 'consent-expired';
    void window.quiltReport({ what: 'failed', cause });
  };
  connection.addEventListener('signalingstatechange', () => connection.signalingState === 'stable' && completePhase('signalling'));
  connection.addEventListener('iceconnectionstatechange', () => connection.iceConnectionState === 'connected' && completePhase('ice'));
  connection.addEventListener('connectionstatechange', () => {
    if (connection.connectionState === 'connected') completePhase('dtls');
    if (connection.connectionState === 'failed') fail();
  });
}

/** The statistics hold only the latest receiver report, so this polls them. Returns a function that takes a sent stream's new reports. */
function collectReceiverReports(connection: PagePeerConnection): (id: string) => PageReceiverReport[] {
  const POLL_MS = 1000;
  const streams = new Map<string, { readonly timestamp: number; readonly reports: PageReceiverReport[] }>();
  const collect = (report: PageRtcStatsReport): void => {
    for (const { id, type, remoteId, packetsSent = 0, framesSent = packetsSent } of report.values()) {
      const remote = report.get(remoteId);
      const { timestamp, reports = [] } = streams.get(id) ?? {};
      if (type !== 'outbound-rtp' || remote?.jitter === undefined || remote.timestamp === timestamp) continue;
      streams.set(id, { timestamp: remote.timestamp, reports: [...reports, { jitter: remote.jitter, framesSent }] });
    }
  };
  const timer = setInterval(() => {
    const isSending = connection.connectionState === 'connected' && connection.getSenders().some(({ track }) => track !== null);
    if (isSending) connection.getStats().then(collect, () => {});
    if (connection.signalingState === 'closed') clearInterval(timer);
  }, POLL_MS);
  return (id) => streams.get(id)?.reports.splice(0) ?? [];
}

/**
 * Returns a function that lists the statistics of the sent and the promised streams, joined with the peer's reports.
 * The browser has no statistics for a stream without packets, so an empty entry stands in for it.
 */
function listStreams(
  window: PageWindow,
  connection: PagePeerConnection,
  takeReports: ReturnType<typeof collectReceiverReports>,
): (report: PageRtcStatsReport) => Partial<PageRtcStats>[] {
  const clock = window.performance;
  const reports = new Map<string, { timestamp: number; seenMs: number }>();
  const withReport = (stats: PageRtcStats, remote: PageRtcStats | undefined) => {
    const silentMs = stats.timestamp - (stats.lastPacketReceivedTimestamp ?? stats.timestamp);
    if (remote === undefined) return { ...stats, silentMs };
    const nowMs = clock.now();
    const earlier = reports.get(stats.id);
    const seenMs = earlier?.timestamp === remote.timestamp ? earlier.seenMs : nowMs;
    reports.set(stats.id, { timestamp: remote.timestamp, seenMs });
    return { ...stats, silentMs, reportAgeMs: nowMs - seenMs, reportedPackets: remote.packetsSent, fractionLost: remote.fractionLost ?? 0 };
  };
  return (report) => {
    const all = [...report.values()]
      .filter(({ type }) => type.endsWith('bound-rtp'))
      .map((each) => withReport(each, report.get(each.remoteId)));
    const inbound = all.filter(({ type, packetsReceived }) => type === 'inbound-rtp' && packetsReceived);
    const sections = connection.remoteDescription?.sdp.split('\nm=') ?? [];
    const received = connection.getTransceivers().flatMap(({ mid, currentDirection, receiver }): Partial<PageRtcStats>[] => {
      const { track } = receiver;
      if (mid === null || !currentDirection?.includes('recv')) return [];
      const flowing = inbound
        .filter((stats) => stats.mid === mid)
        .map((stats) => {
          const played = receiver.getSynchronizationSources().find(({ source }) => source === stats.ssrc);
          return { ...stats, rtpTimestamp: played?.rtpTimestamp, playedAtMs: played?.timestamp };
        });
      // An m-line without an SSRC may be an unused slot.
      const hasSsrc = sections.some((section) => section.split(/\r?\n/).includes(`a=mid:${mid}`) && section.includes('a=ssrc:'));
      if (flowing.length > 0 || !hasSsrc) return flowing;
      return [{ id: `mid ${mid}`, type: 'inbound-rtp', kind: track.kind, mid, trackIdentifier: track.id }];
    });
    const sent = all.filter(({ type }) => type === 'outbound-rtp').map((stats) => ({ ...stats, receiverReports: takeReports(stats.id) }));
    return [...received, ...sent];
  };
}

/** Reports the connection's statistics every five seconds, and whenever the returned function is called. */
function watchStreams(
  window: PageWindow,
  connection: PagePeerConnection,
  id: string,
  list: ReturnType<typeof listStreams>,
): () => Promise<void> {
  const INTERVAL_MS = 5000;
  // There is no event for the first packet or frame, so the statistics are polled every POLL_MS for POLL_DURATION_MS
  // after a track is added.
  const POLL_DURATION_MS = 10_000;
  const POLL_MS = 50;
  const clock = window.performance;
  const tracks = new Map<string | undefined, { publisher: string | undefined; dueMs: number; hasPacket?: true; flowsSinceMs?: number }>();
  let reportedMs = 0;
  let isStarted = false;

  const pairOf = (report: PageRtcStatsReport): PageRtcStats | undefined =>
    report.get([...report.values()].find((stats) => stats.selectedCandidatePairId)?.selectedCandidatePairId);
  // Chromium caches its statistics for 50 ms, so the first report after a fast connection may not have a selected pair.
  const reportPath = (report: PageRtcStatsReport): boolean => {
    const kind = report.get(pairOf(report)?.localCandidateId)?.candidateType;
    if (kind !== undefined) void window.quiltReport({ what: 'path', kind });
    return kind !== undefined;
  };
  const reportFirstMedia = ({ type, kind, trackIdentifier, packetsReceived, framesDecoded }: PageRtcStats): void => {
    const track = tracks.get(trackIdentifier);
    if (type !== 'inbound-rtp' || !packetsReceived || track === undefined || track.flowsSinceMs !== undefined) return;
    const ms = clock.now() - track.dueMs;
    if (!track.hasPacket) void window.quiltReport({ what: 'first-packet', media: kind, ms });
    if (framesDecoded) void window.quiltReport({ what: 'phase', name: 'first_key_frame', ms });
    if (framesDecoded || kind === 'audio') track.flowsSinceMs = clock.now();
    track.hasPacket = true;
  };
  const notify = async (): Promise<void> => {
    if (connection.remoteDescription === null) return;
    const report = await connection.getStats();
    reportedMs = clock.now();
    report.forEach(reportFirstMedia);
    // A track that has not started in time is measured from when it was due.
    for (const track of tracks.values()) if (reportedMs > track.dueMs + POLL_DURATION_MS) track.flowsSinceMs ??= track.dueMs;
    const streams = list(report).map((stats) => {
      const { publisher = `mid ${stats.mid}`, flowsSinceMs = reportedMs } = tracks.get(stats.trackIdentifier) ?? {};
      const flowingMs = stats.type === 'outbound-rtp' ? reportedMs : reportedMs - flowsSinceMs;
      const { mimeType, clockRate } = report.get(stats.codecId) ?? {};
      return { ...stats, codec: mimeType?.split('/')[1], clockRate, publisher, flowingMs };
    });
    const rttS = pairOf(report)?.currentRoundTripTime;
    await window.quiltReport({ what: 'stats', connection: id, rttMs: rttS === undefined ? null : 1000 * rttS, streams });
  };
  const watch = async (): Promise<void> => {
    isStarted = true;
    reportedMs = clock.now();
    for (const track of tracks.values()) track.dueMs = reportedMs;
    let hasPath = false;
    while (connection.signalingState !== 'closed') {
      if (!hasPath) hasPath = reportPath(await connection.getStats());
      const shouldPoll = [...tracks.values()].some(
        ({ dueMs, flowsSinceMs }) => flowsSinceMs === undefined && clock.now() < dueMs + POLL_DURATION_MS,
      );
      if (clock.now() >= reportedMs + INTERVAL_MS) await notify();
      else if (shouldPoll) (await connection.getStats()).forEach(reportFirstMedia);
      await new Promise((resolve) => setTimeout(resolve, POLL_MS));
    }
  };
  connection.addEventListener('track', ({ track, streams }) => tracks.set(track.id, { publisher: streams[0]?.id, dueMs: clock.now() }));
  // getStats() can reject if the connection has closed in the meantime. That must not appear as a page error.
  connection.addEventListener(
    'connectionstatechange',
    () => !isStarted && connection.connectionState === 'connected' && watch().catch(() => {}),
  );
  const flush = (): Promise<void> => notify().catch(() => {});
  // The negotiated tracks are expected even if the connection is never established.
  connection.addEventListener('signalingstatechange', () => !isStarted && connection.signalingState === 'stable' && flush());
  return flush;
}

/** Guards and observes every peer connection that the page creates. */
function watchPeers(
  window: PageWindow,
  guard: PeerGuard,
  [join, streams, list, collect]: [typeof watchJoin, typeof watchStreams, typeof listStreams, typeof collectReceiverReports],
  timeoutMs: number,
): void {
  const clock = window.performance;
  const watched = new Map<PagePeerConnection, { readonly id: string; readonly flush: () => Promise<void> }>();
  let createdCount = 0;
  const { prototype } = window.RTCPeerConnection;
  const { close } = prototype;
  prototype.close = function () {
    const { id, flush } = watched.get(this) ?? {};
    void flush?.().then(() => window.quiltReport({ what: 'closed', connection: id }));
    watched.delete(this);
    close.call(this);
  };
  window.RTCPeerConnection = new Proxy(window.RTCPeerConnection, {
    construct(native, [configuration], derived) {
      const connection: PagePeerConnection = Reflect.construct(native, [guard.filterConfiguration(configuration)], derived);
      join(window, connection, guard, timeoutMs);
      const id = `${clock.timeOrigin} ${createdCount++}`;
      watched.set(connection, { id, flush: streams(window, connection, id, list(window, connection, collect(connection))) });
      return connection;
    },
  });
  window.webkitRTCPeerConnection = window.RTCPeerConnection;
  window.quiltFlush = () => Promise.all([...watched.values()].map(({ flush }) => flush()));
  window.addEventListener('pagehide', () => {
    for (const { id } of watched.values()) void window.quiltReport({ what: 'closed', connection: id });
  });
}

/** `patterns` match the host:port of the run's targets. */
export const pageScript = (patterns: readonly RegExp[], timeoutMs: number): string => `
  (${watchPeers})(window, (${guardPeers})(window, [${patterns.join()}]),
    [${watchJoin}, ${watchStreams}, ${listStreams}, ${collectReceiverReports}], ${timeoutMs});
  (${watchVitals})(window);`;
