// Endpoint type `hls`: a viewer of a live or on-demand stream that does not decode the media. This file manages the
// session around the player. The scenario options are in options.ts.

import type { EndpointType, GroupContext } from '../../api/endpoint.ts';
import { hostPortOf } from '../../base/host-port.ts';
import { withoutThinkTimes } from '../../plan/short-waits.ts';
import { sessionRequests, totalTraffic } from '../../plan/traffic.ts';
import type { ClientFactory, PlayerControls } from '../../protocols/clients/types.ts';
import { createHlsSeries, hlsMetrics } from '../../protocols/hls/metrics.ts';
import { HlsViewerGroup } from '../../protocols/hls/playback-session.ts';
import { PLAYER_CONNECTIONS, playerTraffic } from '../../protocols/hls/traffic.ts';
import { HlsViewer, streamProblems } from '../../protocols/hls/viewer.ts';
import { compileSetupRequests } from '../../protocols/http/setup-requests.ts';
import { connectionSettingsOf, fileReaderOf } from '../../protocols/http/transport/connection-settings.ts';
import { type HlsOptions, optionsSchema } from './options.ts';

/** Millicores per viewer of a 1 Mbit/s stream with 2 s segments, measured with tools/bench/web/hls-density.ts. */
const MILLICORES = 0.2;

function targetsOf({ url, before, proxy }: HlsOptions): string[] {
  return [...new Set([url, ...before.map((request) => request.url), ...(proxy === undefined ? [] : [proxy])])];
}

async function prepare(groupContext: GroupContext<HlsOptions>): Promise<ClientFactory<PlayerControls>> {
  const { options, recorder, admitTarget, scenarioFolder } = groupContext;
  const readFile = fileReaderOf(scenarioFolder);
  for (const target of targetsOf(options)) if (hostPortOf(target) !== null && !target.includes('${')) admitTarget(target);
  const link = connectionSettingsOf(groupContext, options);
  const viewerGroup = new HlsViewerGroup({ ...groupContext, series: createHlsSeries(recorder), link });
  const before = compileSetupRequests(options.before, recorder, 'hls_http_req_duration', readFile);
  return {
    create: (context) => new HlsViewer(viewerGroup, before, context),
    createClient: (context, { cookies }) => new HlsViewer(viewerGroup, before, context, cookies),
    flush: () => viewerGroup.recordMetrics(),
    close: viewerGroup.transport.close,
  };
}

export const endpointType: EndpointType<HlsOptions> = {
  type: 'hls',
  summary: 'a viewer of a live or on-demand HLS stream: startup time, stalls, quality and distance from the live edge',
  clientFaults: ['cut', 'tcp-impairment'],
  options: optionsSchema,
  check: streamProblems,
  targets: targetsOf,
  metrics: hlsMetrics,
  costMillicores: () => MILLICORES,
  traffic: (options, context) => totalTraffic(playerTraffic(options, context), sessionRequests(options.before, context)),
  connections: () => ({ each: PLAYER_CONNECTIONS, areSpread: true }),
  once: (options) => ({
    options: { ...options, before: withoutThinkTimes(options.before), repeat: false },
    notJoined: 'playback did not start',
  }),
  sendsTraceContext: true,
  prepare,
};
