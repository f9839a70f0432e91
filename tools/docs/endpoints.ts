// Renders one page for each endpoint type, with its options, metrics and error causes.

import { existsSync } from 'node:fs';
import type { EndpointType } from '../../node/api/endpoint.ts';
import type { ErrorCauses } from '../../node/api/error-causes.ts';
import { metricsOf as k6MetricsOf } from '../../node/endpoints/k6/metrics.ts';
import { PUBLISH_PROFILES } from '../../node/protocols/webrtc/profiles.ts';
import type { PublishProfile } from '../../node/protocols/webrtc/types.ts';
import type { MetricDeclaration } from '../../node/stats/stats-types.ts';
import type { KeyTables } from './key-tables.ts';
import { code, type Page, sentence, table } from './markdown.ts';
import { causeTable, metricTable } from './metrics.ts';

/** These come first, so that they describe the keys that other types share with them. */
const LEADING_TYPES = ['http', 'websocket', 'hls', 'sip', 'webrtc'];

/** The types that contain the clients of others. Their pages link to those metrics and error causes. */
const COMPONENTS: Readonly<Record<string, readonly string[]>> = { viewer: ['hls', 'websocket'], script: ['http', 'websocket'] };

const CALL_ALIASES =
  'Thresholds on `call_failed`, `call_setup`, `call_mos`, `call_rtp_lost` and `call_rtp_jitter` cover both `sip` and `h323`.';

/** What applies to the metrics of a type as a whole. */
const METRIC_NOTES: Readonly<Record<string, string>> = {
  browser: `The WebRTC metrics come from \`getStats\`, every 5 s. Join time is measured from the creation of the peer connection, and the
    first packet and frame have a resolution of 50 ms. \`webrtc_nacks\` counts messages instead of packets, and the MOS also counts
    concealed samples. \`webrtc_bandwidth_granted\`, \`webrtc_rtp_delay\`, \`webrtc_rejected\` and \`webrtc_send_lateness\` have no samples.`,
  exec: 'The scenario declares the metrics of the program under [`metrics`](#behaviormetrics).',
  h323: `${CALL_ALIASES} The tag \`method\` is \`GRQ\`, \`ARQ\`, \`BRQ\`, \`DRQ\` or \`URQ\` for the gatekeeper, and \`TCS\`, \`MSD\`, \`OLC\`,
    \`round-trip\`, \`hold\`, \`resume\`, \`content\` or \`content-end\` for H.245.`,
  k6: `The metrics have k6's names and meanings, and also keep the tags that the script's thresholds select. \`k6_group\` is k6's tag
    \`group\`. A metric of the script gets the prefix \`k6_\` if a built-in metric has its name.`,
  script: 'A script also records its own metrics and those of its `clients`.',
  sip: CALL_ALIASES,
};

/** The metrics of `k6` depend on the script, so the type itself lists none. */
export const declaredMetrics = ({ type, metrics }: EndpointType): readonly MetricDeclaration[] =>
  type === 'k6' ? k6MetricsOf({}) : metrics;

export async function errorCausesOf(type: string): Promise<ErrorCauses> {
  const file = new URL(`../../node/endpoints/${type}/error-causes.ts`, import.meta.url);
  return existsSync(file) ? (await import(file.href)).ERROR_CAUSES : {};
}

function publishingProfiles(): string[] {
  const rows = Object.entries<PublishProfile>(PUBLISH_PROFILES).map(([name, { audio, video }]) => [
    code(name),
    audio === null ? 'None' : `${audio.rateBps / 1000} kbit/s${audio.hasDtx ? ' with DTX' : ''}`,
    video?.layers.map(({ height, rateBps }) => `${height}p at ${rateBps / 1000} kbit/s`).join(', ') ?? 'None',
    String(video?.framesPerSecond ?? ''),
  ]);
  return ['## Publishing profiles', table(['Profile', 'Audio', 'Video', 'Frames per second'], rows)];
}

async function endpointPage(endpointType: EndpointType, types: readonly EndpointType[], tables: KeyTables): Promise<Page> {
  const { type, options } = endpointType;
  const path = `endpoints/${type}.md`;
  const summary = sentence(endpointType.summary);
  const components = types.filter((other) => COMPONENTS[type]?.includes(other.type));
  const linkedNames = new Set(components.flatMap(declaredMetrics).map(({ name }) => name));
  const componentLinks = (anchor: string): string => {
    const links = components.map((other) => `[${code(other.type)}](${other.type}.md#${anchor})`);
    return links.length === 0 ? '' : `, and those of ${links.join(' and ')}`;
  };
  const blocks = [
    `${summary} The [guide](../../${path}) has examples.`,
    '## Options',
    `These are the keys of a group's \`behavior\`. A key with a link has keys of its own. [Value types](../scenario.md#value-types) explains
    the second column.`,
    type === 'webrtc' ? 'The first keys select the signaling protocol. Set exactly one of them.' : '',
    ...tables.render(options, { page: path, heading: 'Options', path: 'behavior' }),
    ...(type === 'webrtc' ? publishingProfiles() : []),
    '## Metrics',
    metricTable(declaredMetrics(endpointType).filter(({ name }) => !linkedNames.has(name))),
    METRIC_NOTES[type] ?? '',
    `See also the [built-in metrics](../metrics.md#built-in-metrics)${componentLinks('metrics')}.`,
    '## Error causes',
    causeTable(await errorCausesOf(type)),
    `See also the [common causes](../metrics.md#error-causes)${componentLinks('error-causes')}.`,
  ];
  return { path, title: `Endpoint type ${type}`, summary, blocks };
}

export async function endpointPages(types: readonly EndpointType[], tables: KeyTables): Promise<Page[]> {
  const leading = LEADING_TYPES.flatMap((name) => types.filter(({ type }) => type === name));
  const pages: Page[] = [];
  for (const type of new Set([...leading, ...types])) pages.push(await endpointPage(type, types, tables));
  return pages;
}
