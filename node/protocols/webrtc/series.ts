// Resolves the series of metrics.ts once per group. Per-packet counts accumulate in plain numbers until `flush`.

import { retagged } from '../../stats/metrics/tagged-series.ts';
import { ICE_TRANSPORT_TAG } from '../../stats/series.ts';
import type { Recorder } from '../../stats/stats-types.ts';
import { createFrameSeries } from '../media/pictures/frame-metrics.ts';
import type { IceTransport } from './link/candidate.ts';
import type { RtcMediaKind } from './types.ts';

const COUNTER_NAMES = ['packets_sent', 'bytes_sent', 'packets_received', 'bytes_received'] as const;

function createKindSeries(recorder: Recorder, media: RtcMediaKind) {
  const tags = { media };
  return {
    counts: { packets_sent: 0, bytes_sent: 0, packets_received: 0, bytes_received: 0 },
    firstPacketMs: recorder.trend('webrtc_first_packet', tags),
    lost: recorder.rate('webrtc_lost', tags),
    unrepaired: recorder.rate('webrtc_unrepaired', tags),
    sentLossRatio: recorder.trend('webrtc_sent_loss', tags),
    jitterMs: recorder.trend('webrtc_jitter', tags),
    delayMs: recorder.trend('webrtc_rtp_delay', tags),
    rateBps: recorder.trend('webrtc_bitrate', tags),
    score: recorder.trend(media === 'audio' ? 'webrtc_mos' : 'webrtc_video_score'),
  };
}

export function createPeerSeries(recorder: Recorder) {
  const kinds = { audio: createKindSeries(recorder, 'audio'), video: createKindSeries(recorder, 'video') };
  const bySide = (metric: string) => ({ us: recorder.counter(metric, { by: 'us' }), peer: recorder.counter(metric, { by: 'peer' }) });
  const rejected = new Map<string, number>();
  let unsent = 0;
  return {
    ...kinds,
    joinMs: recorder.trend('webrtc_join'),
    signalingMs: recorder.trend('webrtc_signalling'),
    iceMs: recorder.trend('webrtc_ice'),
    dtlsMs: recorder.trend('webrtc_dtls'),
    ...createFrameSeries(recorder, 'webrtc'),
    roundTripMs: recorder.trend('webrtc_rtt'),
    grantedRatio: recorder.trend('webrtc_bandwidth_granted'),
    sendLatenessMs: recorder.trend('webrtc_send_lateness'),
    nacks: bySide('webrtc_nacks'),
    keyRequests: bySide('webrtc_key_requests'),
    countUnsent: (): void => void unsent++,
    countPath: (kind: string): void => recorder.counter('webrtc_paths', { kind }).add(1),
    reject: (kind: string): void => void rejected.set(kind, (rejected.get(kind) ?? 0) + 1),
    flush(): void {
      for (const [media, { counts }] of Object.entries(kinds))
        for (const name of COUNTER_NAMES) {
          if (counts[name] > 0) recorder.counter(`webrtc_${name}`, { media }).add(counts[name]);
          counts[name] = 0;
        }
      for (const [kind, count] of rejected) recorder.counter('webrtc_rejected', { kind }).add(count);
      rejected.clear();
      if (unsent > 0) recorder.counter('webrtc_packets_unsent').add(unsent);
      unsent = 0;
    },
  };
}

export type PeerSeries = ReturnType<typeof createPeerSeries>;
export type PeerKindSeries = ReturnType<typeof createKindSeries>;

/** Creates one set of series for each transport when it is first used. Those of `undefined` have no transport tag. */
export function seriesByTransport<Series>(recorder: Recorder, create: (recorder: Recorder) => Series) {
  const all = new Map<IceTransport | undefined, Series>([[undefined, create(recorder)]]);
  function of(transport: IceTransport | undefined): Series {
    const existing = all.get(transport);
    if (existing !== undefined) return existing;
    const series = create(retagged(recorder, (tags) => ({ ...tags, [ICE_TRANSPORT_TAG]: String(transport) })));
    all.set(transport, series);
    return series;
  }
  return { all, of };
}

/** Adds `trueCount` true samples out of `totalCount` to a rate. */
export function addRatio(rate: ReturnType<Recorder['rate']>, trueCount: number, totalCount: number): void {
  if (trueCount > 0) rate.add(true, trueCount);
  if (totalCount > trueCount) rate.add(false, totalCount - trueCount);
}
