// `--out otlp=URL`: each node exports its own metrics over OTLP/HTTP, to an OpenTelemetry collector or a compatible
// receiver. As with other OpenTelemetry exporters, headers come from OTEL_EXPORTER_OTLP_HEADERS, and the encoding from
// OTEL_EXPORTER_OTLP_PROTOCOL. The path /v1/metrics is appended if it is missing.

import { ok } from '../../../base/errors.ts';
import type { MetricSnapshot } from '../../../stats/metrics/metric-snapshot.ts';
import { outputUrl, parseOutputHeaders } from './address.ts';
import { otlpMetrics, otlpRejection } from './codec/otlp-metrics.ts';
import { encodingHint, OTLP_PROTOCOLS, otlpPoster } from './otlp-encoding.ts';
import type { OutputType } from './output.ts';
import { BatchSender, postByFetch } from './sender.ts';

const NAME = 'otlp';
const HEADERS_VARIABLE = 'OTEL_EXPORTER_OTLP_HEADERS';
const PROTOCOL_VARIABLE = 'OTEL_EXPORTER_OTLP_PROTOCOL';
/** The first that is set applies. */
export const OTLP_PROTOCOL_VARIABLES = ['OTEL_EXPORTER_OTLP_METRICS_PROTOCOL', PROTOCOL_VARIABLE];
const PATH = '/v1/metrics';

/** OTLP/HTTP, "Retryable Response Codes". After any other error the batch is dropped, and the next one carries its cumulative totals. */
const RETRYABLE: ReadonlySet<number> = new Set([429, 502, 503, 504]);

const bodyOf = (snapshot: MetricSnapshot): Uint8Array => new TextEncoder().encode(JSON.stringify(otlpMetrics(snapshot)));

export const otlp: OutputType = {
  scope: 'node',
  about: 'URL of an OTLP/HTTP receiver',
  check(argument, { environment, random }) {
    const url = outputUrl(NAME, argument);
    if (!url.ok) return url;
    const headers = parseOutputHeaders(HEADERS_VARIABLE, environment(HEADERS_VARIABLE));
    if (!headers.ok) return headers;
    const path = url.value.pathname.replace(/\/+$/, '');
    url.value.pathname = path.endsWith(PATH) ? path : `${path}${PATH}`;
    const variable = OTLP_PROTOCOL_VARIABLES.find((name) => environment(name));
    const chosen = OTLP_PROTOCOLS.find((known) => variable !== undefined && known === environment(variable)?.trim().toLowerCase());
    const protocol = chosen ?? 'http/protobuf';
    return ok((components) => {
      // The variable is often set to grpc for other programs on the machine.
      if (variable !== undefined && chosen === undefined)
        components.note('warning', `--out ${NAME}: ${variable} is ignored, because it is neither ${OTLP_PROTOCOLS.join(' nor ')}`);
      const sender = new BatchSender({
        ...components,
        name: NAME,
        random,
        url: url.value.href,
        rejection: otlpRejection,
        isRetryable: (status) => RETRYABLE.has(status),
        rejectionHint: (status) => encodingHint(status, protocol, variable ?? PROTOCOL_VARIABLE),
        headers: { 'user-agent': 'quilt-swarm', ...headers.value },
        post: otlpPoster(postByFetch, protocol),
      });
      return {
        push: (snapshot) => sender.push([bodyOf(snapshot)]),
        finish: (snapshot, msMax) => sender.finish([bodyOf(snapshot)], msMax),
      };
    });
  },
};
