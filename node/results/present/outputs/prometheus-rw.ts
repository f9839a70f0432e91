// `--out prometheus-rw=URL`: each node writes its own series to a Prometheus remote-write receiver (Prometheus, Mimir,
// Thanos, VictoriaMetrics or a hosted service). Headers come from QUILT_OUT_HEADERS.

import { ok } from '../../../base/errors.ts';
import { outputUrl, parseOutputHeaders } from './address.ts';
import type { OutputType } from './output.ts';
import { BatchSender } from './sender.ts';

const NAME = 'prometheus-rw';
const HEADERS_VARIABLE = 'QUILT_OUT_HEADERS';
const REMOTE_WRITE_HEADERS = {
  'content-type': 'application/x-protobuf',
  'content-encoding': 'snappy',
  'x-prometheus-remote-write-version': '0.1.0',
} as const;

export const prometheusRemoteWrite: OutputType = {
  scope: 'node',
  about: 'URL of a Prometheus remote-write receiver',
  check(argument, { environment, random }) {
    const url = outputUrl(NAME, argument);
    if (!url.ok) return url;
    const headers = parseOutputHeaders(HEADERS_VARIABLE, environment(HEADERS_VARIABLE));
    if (!headers.ok) return headers;
    return ok((components) => {
      const sender = new BatchSender({
        ...components,
        name: NAME,
        random,
        url: url.value.href,
        headers: { 'user-agent': 'quilt-swarm', ...headers.value, ...REMOTE_WRITE_HEADERS },
      });
      // Its libraries would slow down the start of every command.
      const codec = import('./codec/remote-write.ts');
      return {
        push: (snapshot) => void codec.then(({ remoteWriteBodies }) => sender.push(remoteWriteBodies(snapshot, false))),
        finish: (snapshot, msMax) => codec.then(({ remoteWriteBodies }) => sender.finish(remoteWriteBodies(snapshot, true), msMax)),
      };
    });
  },
};
