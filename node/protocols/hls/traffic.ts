// Estimates the traffic of an HLS player, for the plan.

import { requestBytes, type Traffic, type TrafficContext, tcpConnections, tcpExchanges, totalTraffic } from '../../plan/traffic.ts';
import { sum } from '../../stats/numbers.ts';
import type { HlsStreamOptions } from './options.ts';

/** The stream for which the CPU cost of a viewer was measured. */
const BITRATE_BPS_DEFAULT = 1_000_000;
const SEGMENT_S = 2;
/** A live playlist, with the headers of its response. */
const PLAYLIST_BYTES = 1000;
/** One for playlists and one for segments. An alternate audio rendition uses additional connections. */
export const PLAYER_CONNECTIONS = 2;

export function playerTraffic({ url, headers, networks = [] }: HlsStreamOptions, { assume, sessionS }: TrafficContext): Traffic {
  const bitrateBps = assume('bitrate', BITRATE_BPS_DEFAULT);
  const throttledBps = sum(networks.map(({ percentage, down = bitrateBps }) => percentage * Math.max(0, bitrateBps - down)));
  const segmentBytes = ((bitrateBps - throttledBps) * SEGMENT_S) / 8;
  const sentBytes = requestBytes({ url, headers });
  return totalTraffic(
    tcpConnections(PLAYER_CONNECTIONS / sessionS, url),
    tcpExchanges(1 / SEGMENT_S, sentBytes, PLAYLIST_BYTES, url),
    tcpExchanges(1 / SEGMENT_S, sentBytes, segmentBytes, url),
  );
}
