// Adapts a metric source plug-in (api/plugin.ts) to the interface of a pulled source. A plug-in that ignores its signal
// is abandoned at the timeout, so that it cannot hold up the report.

import * as z from 'zod';
import type { MetricSourcePlugin, SourceContext as PluginContext } from '../../../../api/plugin.ts';
import { contractViolations } from '../../../../api/plugin-exports.ts';
import type { PulledSource, SourceContext } from '../metric.ts';
import { queryUnitSchema } from './source-config.ts';

const seriesSchema = z.object({ name: z.string().min(1), tags: z.record(z.string(), z.string()), unit: queryUnitSchema });

function untilAborted<T>(signal: AbortSignal, work: () => Promise<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    signal.throwIfAborted();
    signal.addEventListener('abort', () => reject(signal.reason));
    Promise.resolve()
      .then(work)
      .then(resolve, (error) => reject(error instanceof Error ? error : new Error(String(error))));
  });
}

export function sourceOfPlugin(plugin: MetricSourcePlugin): PulledSource {
  const { name, example, secrets } = plugin;
  const contextOf = ({ settings: { from, queries }, env, request, signal }: SourceContext): PluginContext => ({
    settings: { from, queries },
    env,
    signal,
    async request(sourceRequest) {
      const response = await request(sourceRequest);
      if (response.json === undefined) throw new Error(`the response is not a valid ${name} response`);
      return response;
    },
  });
  return {
    kind: 'pulled',
    name,
    example,
    secrets,
    supportedKeys: ['queries'],
    // The address appears in the report.
    validate: ({ settings }) => (/\/\/[^/]*@/.test(settings.from) ? ['pass the user and password in environment variables'] : []),
    check: (context) => untilAborted(context.signal, () => plugin.check(contextOf(context))),
    pull: ({ span, findings, ...context }) =>
      untilAborted(context.signal, () =>
        plugin.pull({
          ...contextOf(context),
          span,
          addSeries(series) {
            const [violation] = contractViolations(seriesSchema, series, 'series');
            if (violation !== undefined) throw new Error(violation);
            return findings.addSeries(series);
          },
        }),
      ),
  };
}
