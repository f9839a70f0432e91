// Schemas of the tabular sections of summary.json: errors, nodes, locations, integrity, files, artifacts, WebRTC, delivery and requests.

import * as z from 'zod';
import { ERROR_STAGES } from '../../base/error-fields.ts';
import { IDENTIFIER_KINDS } from '../../base/trace/session-history.ts';
import { ATTEMPT_UNITS, DIMENSIONS } from '../../stats/attempt-rows.ts';
import { count, flag, labels, ms, named, nullable, numeric, rows, text, texts } from './builders.ts';
import { metricUnitSchema, metricValuesSchema } from './metrics.ts';

export const identifierSchema = z.strictObject({
  kind: z.enum(IDENTIFIER_KINDS).describe('Kind of the identifier.'),
  value: text('The identifier.'),
});

const exampleSessionFields = {
  exampleId: text('ID of an example session with this cause, for `quilt-swarm examples`.').optional(),
  exampleMessage: text('Message of the error in that session, which may be another occurrence than `example`.').optional(),
  identifier: identifierSchema.describe("An identifier of that session to search for in the target's logs.").optional(),
  culprit: z
    .strictObject({ name: text('Name of the member.'), identifier: identifierSchema.describe('An identifier of its own call.') })
    .describe('The member of the meeting that the error is about, such as a speaker that was not heard.')
    .optional(),
};

export const errorsSummarySchema = named(
  'ErrorsSummary',
  'The errors of a run. Texts may originate from the target and are untrusted.',
  z.strictObject({
    targetTotal: count('Errors attributed to the target.'),
    generatorTotal: count('Errors attributed to the load generator.'),
    keepsExamples: z.literal(true).optional().describe('Present if the run has errors and was set to keep example sessions.'),
    commonFactors: rows('What the failures of a group have in common, beyond chance. Absent if nothing stands out.', {
      group: text('Group name.'),
      unit: z.enum(ATTEMPT_UNITS).describe('What one attempt is.'),
      dimension: z.enum(DIMENSIONS).describe('The kind of the values. A backend is a server behind a proxy or load balancer.'),
      values: texts('The addresses, names or meeting indexes that have most of the failures.'),
      attempts: count('Attempts with these values.'),
      failures: count('Failed attempts with these values.'),
      attemptsTotal: count('All attempts of the group.'),
      failuresTotal: count('All failed attempts of the group.'),
    }).optional(),
    causes: rows('Errors by cause, most frequent first.', {
      side: z.enum(['target', 'generator']).describe('The side that the error is attributed to.'),
      group: text('Group name.'),
      cause: text('Error cause.'),
      count: count('Number of occurrences.'),
      example: text('Message of one occurrence.'),
      ...exampleSessionFields,
      requests: rows('Up to 20 requests that had this cause, most frequent first. Absent if its errors name no request.', {
        request: text('Request name.'),
        count: count('Number of occurrences.'),
        ...exampleSessionFields,
      }).optional(),
      fields: z
        .strictObject({
          stage: z.enum(ERROR_STAGES).describe('The step that the client was waiting for.').optional(),
          address: text('HOST or HOST:PORT of the peer.').optional(),
          request: text('Request name.').optional(),
          code: text('Error code of the system or the TLS library.').optional(),
          tlsError: text('Error message of the TLS library.').optional(),
          traceparent: text('W3C `traceparent` header of the request, if the scenario has `traceContext`.').optional(),
        })
        .describe('Structured details of the example.')
        .optional(),
    }),
  }),
);

export const nodeSummarySchema = named(
  'NodeSummary',
  'Statistics of a node over the whole run.',
  z.strictObject({
    node: text('Node ID (libp2p peer ID).'),
    name: text('Display name: a label or the last characters of the ID.'),
    role: z.enum(['load', 'witness']).describe('witness: the node generates no load.'),
    isScout: z.literal(true).optional().describe('Set for a scout. Its role is witness, although it does not vote.'),
    state: z
      .enum(['finished', 'lost', 'left', 'running'])
      .describe('State at the end of the report. running occurs only in a partial report.'),
    isCoordinator: flag('Whether the node was the coordinator at the end.'),
    isVoter: z.literal(true).optional().describe('Set if the node was in the committee at the end. Absent in runs of earlier releases.'),
    labels: labels('Labels given with --label.'),
    cores: numeric('CPU cores available to the node.'),
    troubles: z
      .array(z.string())
      .optional()
      .describe('Problems of this node alone: what it could not run, its crashes, and errors that other nodes did not have.'),
    windows: count('One-second windows that the node reported.'),
    windowsTainted: count('Tainted windows among them.'),
    started: nullable(count('Endpoint sessions that the node started. Null if unknown.')),
    cpuCoresMean: numeric('Mean CPU usage, in cores.'),
    cpuCoresMax: numeric('Peak CPU usage, in cores.'),
    memoryMbMax: numeric('Peak memory usage, in MB.'),
    loopDelayMsMax: ms('Longest event loop delay.'),
    latenessMsP99Max: ms('Highest 99th percentile of the delay in starting scheduled work.'),
    socketDrops: count("Packets dropped by the node's sockets."),
  }),
);

export const locationSummarySchema = named(
  'PlaceSummary',
  'Results of the nodes of one provider or region.',
  z.strictObject({
    label: z.enum(['vendor', 'region']).describe('The node label that the row is grouped by.'),
    value: text('Value of the label.'),
    nodes: count('Load nodes with this label value.'),
    nodesLost: count('Lost nodes among them.'),
    started: count('Endpoint sessions that started.'),
    finished: count('Sessions that ended as planned.'),
    failed: count('Sessions that failed.'),
    errorsTarget: count('Errors attributed to the target.'),
    errorsGenerator: count('Errors attributed to the load generator.'),
    windows: count('One-second windows that the nodes reported.'),
    windowsTainted: count('Tainted windows among them.'),
    metrics: z.array(z.strictObject({ metric: text('Metric name.'), unit: metricUnitSchema, values: metricValuesSchema })),
  }),
);

export const integritySummarySchema = named(
  'IntegritySummary',
  'Completeness and reliability of the measurements.',
  z.strictObject({
    windows: count('One-second windows that were merged, over all nodes.'),
    duplicates: count('Windows that were received again and ignored.'),
    windowsTainted: count('Windows whose measurements are unreliable.'),
    taintedShare: numeric('Tainted fraction of the windows with load, from 0 to 1.'),
    taintedReasons: z.record(z.string(), z.number()).describe('Number of tainted windows by reason.'),
    gaps: rows('Windows that were never received.', {
      node: text('Node ID.'),
      name: text('Display name of the node.'),
      from: count('First missing window.'),
      to: nullable(count('Last missing window. Null if unknown.')),
      seconds: nullable(numeric('Length of the gap. Null if unknown.')),
      isPart: z.literal(true).optional().describe('Set if only a part of the window is missing, because a worker or node process died.'),
    }),
    discardedWindows: count('Windows of load that ran under superseded claims. They are excluded from all results.'),
    discardedStarted: count('Endpoint sessions that started under superseded claims.'),
    overflow: z
      .strictObject({
        series: count('Series over the limit.'),
        errors: count('Error causes over the limit.'),
        outOfRange: count('Samples outside the histogram range.'),
        timeline: count('Timeline points over the limit.'),
      })
      .describe('Data that was counted but not stored separately.'),
    generatorDelayMsP99: ms('99th percentile of `ep_generator_delay`, which latencies exclude. Absent if not measured.').optional(),
    uncertainSamples: count('Number of latencies that may include generator delay. Absent if there are none.').optional(),
    startSkewMsP99: nullable(ms('99th percentile of the start time differences between nodes. Null if not measured.')),
  }),
);

export const fileSummarySchema = named(
  'FileSummary',
  'A file or folder that the run wrote.',
  z.strictObject({
    what: text('Description of the contents.'),
    path: text('Path relative to the run folder, or the absolute path of the run folder itself.'),
  }),
);

export const serverLogsSchema = rows('The logs that scouts have uploaded. Absent if no host has released any.', {
  host: text('Name of the scout.'),
  log: text("Name of the log in the host's scout.yaml. Empty if the scout never said which logs it has."),
  bytes: count('Size in the run folder.'),
  problems: z.array(z.string()).describe('What is missing from the log, and why.'),
  frequentLines: rows('For each incident whose finding names the log, the most frequent line that is rare at other times.', {
    atMs: ms('Start of the incident, relative to T0.'),
    text: text('The first such line, shortened.'),
    count: count('Lines during the incident that differ from it only in numbers and in one word.'),
  }).optional(),
});

export const artifactsSummarySchema = named(
  'ArtifactsSummary',
  'Contents of the artifact store when the report was written. Absent if the run had no artifact store.',
  z.strictObject({
    store: text('Address of the store, as given by the operator.'),
    files: count('Number of files.'),
    bytes: count('Compressed size in the store.'),
    gaps: rows('Missing artifacts.', {
      node: text('Node ID.'),
      name: text('Display name of the node.'),
      kind: text('Kind of artifact.'),
      what: text('The missing item.'),
      detail: text('Further details.'),
    }),
    gapsLeftOut: count('Number of gaps omitted from `gaps`.'),
    problem: nullable(text('The reason why the store could not be read. Null if it was read.')),
  }),
);

export const webrtcPairSchema = z.strictObject({
  group: text('Group of the subscriber.'),
  publisher: text('Name that the target uses for the publisher.'),
  subscriber: text('The subscribing endpoint.'),
  media: z.enum(['audio', 'video']).describe('Media type of the stream.'),
  score: numeric('MOS or video score of the worst interval.'),
});

export const webrtcSummarySchema = z
  .strictObject({
    worstPairs: z.array(webrtcPairSchema).describe('Up to ten publisher-subscriber pairs, worst first.'),
    besideBrowsers: rows('Metrics that both browser groups and webrtc groups measured.', {
      metric: text('Metric name.'),
      unit: metricUnitSchema,
      browsers: numeric('Median (trends) or fraction (rates) over all groups of type browser.'),
      light: numeric('The same statistic over all groups of type webrtc, the protocol-level participants.'),
      differenceMax: numeric('Tolerated difference.'),
      isAlike: flag('Whether the difference is within the tolerance.'),
    }),
    transports: rows('Quality by ICE transport. Absent unless `ice.transport` was set or a connection used another transport than UDP.', {
      transport: text('udp, tcp, turn-udp, turn-tcp or turn-tls, or none for unrestricted participants that never connected.'),
      joined: count('Joins that succeeded.'),
      failed: count('Joins that failed.'),
      dropped: count('Joined participants that were disconnected.'),
      joinP95Ms: nullable(numeric('95th percentile of webrtc_join. Like the following values, it is null if nothing was measured.')),
      lostRatio: nullable(numeric('Rate of webrtc_lost.')),
      roundTripP95Ms: nullable(numeric('95th percentile of webrtc_rtt.')),
      frozenRatio: nullable(numeric('Rate of webrtc_frozen.')),
      mosP50: nullable(numeric('Median of webrtc_mos.')),
      mosP5: nullable(numeric('5th percentile of webrtc_mos.')),
    }).optional(),
  })
  .describe('WebRTC results. Absent if there is nothing to list.');

const requestSummarySchema = z.strictObject({
  name: text('Request name from the scenario.'),
  type: text('Endpoint type. Empty in the "N others" row.'),
  group: nullable(text('Group name. Null for the total over all groups.')),
  count: count('Number of requests.'),
  ratePerS: numeric('Requests per second.'),
  failed: count('Number of failed requests.'),
  judged: count('Requests with a known outcome, if fewer than `count`: retries count once, and some kinds report no outcome.').optional(),
  redirects: count('HTTP redirects that these requests followed, if any.').optional(),
  p50: nullable(ms('Median latency. Null if no response was received.')),
  p95: nullable(ms('95th percentile of the latency.')),
  p99: nullable(ms('99th percentile of the latency.')),
  max: nullable(ms('Maximum latency.')),
});

export const deliverySummarySchema = rows(
  'What the endpoints expected from the target and what was delivered, by group and stream. Absent in runs of earlier releases.',
  {
    group: text('Group name.'),
    stream: text('What was expected, such as response, playback or audio-in.'),
    expectedMs: ms('Time in which the stream was expected, summed over the endpoints.'),
    deliveredMs: ms('The part of that time in which it was delivered.'),
    delivered: count('Streams that were usable until their planned end, apart from interruptions.'),
    waiting: count('Streams that ended within their start-up time, before anything was delivered.'),
    stopped: count('Streams that were lost and did not recover.'),
    never: count('Streams that were never usable.'),
  },
);

export const requestsSummarySchema = z
  .strictObject({
    rows: z
      .array(requestSummarySchema)
      .describe(
        'Each request over all groups, then requests that several groups made, by group. Both parts are sorted by failures, then by count, and end with an "N others" row if they exceed the row limit. A request of an http group that was never reached has the count 0.',
      ),
    leftOut: count('Requests that appear only in the "N others" row.'),
    blocks: z
      .array(requestSummarySchema)
      .optional()
      .describe(
        'The named blocks of journeys, with the type `block`. Their counts are runs of the block. They are not part of `total`. Absent if there are none.',
      ),
    total: requestSummarySchema.optional().describe('Total over all requests. Absent in runs of earlier releases.'),
    received: requestSummarySchema
      .optional()
      .describe('The part of `total` that is deliveries of published messages. Absent if there are none.'),
    sent: requestSummarySchema.optional().describe('The rest of `total`. Absent without `received`, or if there is no rest.'),
  })
  .describe('Statistics by request. Absent if no endpoint made requests, and in runs of earlier releases.');

export const backendsSummarySchema = rows('HTTP requests by the backend that a response header names. Absent if none does.', {
  group: text('Group name.'),
  backend: text('Value of the header, which is untrusted. Empty in a row with `rest`.'),
  rest: z
    .enum(['overflow', 'unnamed'])
    .optional()
    .describe('overflow: the row sums the backends beyond the limit. unnamed: it sums the requests without the header or a response.'),
  requests: count('Finished requests.'),
  failures: count('Failed requests.'),
  p50: nullable(ms('Median time from sending a successful request to the end of its response.')),
  p95: nullable(ms('95th percentile of that time.')),
  hasMostFailures: z.literal(true).optional().describe('Present if `errors.commonFactors` names the backend.'),
  slow: z
    .strictObject({
      request: text('The request that shows the difference best.'),
      percentile: numeric('The percentile that is compared: 50 or 95.'),
      ms: ms('That percentile of the request on this backend.'),
      peersMs: ms('The same on the median backend.'),
      requests: texts('All requests for which the backend is slower.'),
    })
    .optional()
    .describe('Present if the backend is clearly slower than its peers for the same request.'),
});

export const tlsSummarySchema = rows('TLS handshakes with the target, by group and negotiated parameters. Absent if there were none.', {
  group: text('Group name.'),
  version: text('TLS version.'),
  cipher: text('OpenSSL name of the cipher suite.'),
  keyExchange: text('Key exchange group, or else DHE, RSA or none.'),
  alpn: text('Application protocol that the server chose, or none.'),
  full: count('Full handshakes.'),
  resumed: count('Handshakes that resumed a session.'),
  nodes: count('Nodes that negotiated these parameters.'),
  nodesTotal: count('Nodes that made any handshake for the group.'),
  fallbacks: count('Handshakes that node:tls made, because the fast path was unavailable. Absent if there were none.').optional(),
  absentFrom: z
    .strictObject({ nodes: count('Number of nodes.'), names: texts('Names of the first three.') })
    .optional()
    .describe('Nodes that never negotiated these parameters, although they made too many handshakes for that to be chance.'),
});
