// Endpoint type `tcp-connect`: opens a TCP connection at a fixed interval and measures the connect time. This is the
// manual's example of a complete endpoint type in one file. To enable it, move it to
// node/endpoints/tcp-connect/index.ts; no registration is needed.

import { connect } from 'node:net';
import { z } from 'zod';
import type { EndpointContext, EndpointType, GroupContext } from '../../api/endpoint.ts';
import { networkCause } from '../../base/network-cause.ts';
import { durationSchema } from '../../plan/option-schemas.ts';

const optionsSchema = z.strictObject({
  target: z.string().regex(/^[\w.-]+:\d+$/, 'expected host:port'),
  every: durationSchema.default(1000),
  timeout: durationSchema.default(5000),
});
type Options = z.output<typeof optionsSchema>;

/** Connects and closes again. Resolves to null on success, or to the error. Never rejects, because target failures are results. */
function tryConnect({ target, timeout }: Options, signal: AbortSignal): Promise<(Error & { code?: string }) | null> {
  const [host, port] = target.split(':');
  return new Promise((resolve) => {
    const socket = connect({ host, port: Number(port), signal: AbortSignal.any([signal, AbortSignal.timeout(timeout)]) });
    socket.once('connect', () => {
      socket.destroy();
      resolve(null);
    });
    socket.once('error', resolve);
  });
}

async function runSession(group: GroupContext<Options>, context: EndpointContext): Promise<void> {
  const { options, clock, recorder } = group;
  const { signal } = context;
  // Resolve the series once: a lookup by name and tags would cost more than recording the sample.
  const connectTime = recorder.trend('tcp_connect_duration');
  const where = { stage: 'connect', address: options.target } as const;
  // From now on, all time that is not reported as delivered counts against the run.
  const responses = context.expect('response');
  let dueMs = context.dueMs;
  while ((await clock.until(dueMs, signal)) === 'due') {
    const error = await tryConnect(options, signal);
    if (signal.aborted) return;
    responses.attempt(error === null);
    if (error === null) {
      context.joined();
      // Measure from the scheduled time to avoid coordinated omission: a user would also have waited through any delay
      // of this process (P8).
      connectTime.record(clock.nowMs() - dueMs);
    } else if (error.name === 'AbortError' || error.name === 'TimeoutError') context.fail('timeout', options.target, where);
    else {
      const { side, cause } = networkCause(error);
      if (side === 'target') context.fail(cause, error.message, where);
      else context.reportGeneratorError(cause, error.message);
    }
    dueMs += options.every;
  }
}

export const endpointType: EndpointType<Options> = {
  type: 'tcp-connect',
  summary: 'opens TCP connections and measures the connect time',
  options: optionsSchema,
  targets: ({ target }) => [target],
  metrics: [
    {
      name: 'tcp_connect_duration',
      kind: 'trend',
      unit: 'ms',
      help: 'time from the scheduled start of a connection until it was open',
      requests: { name: 'connect' },
    },
  ],
  costMillicores: ({ every }) => 0.02 + 100 / every,
  async prepare(group) {
    // Fail before the run starts if the target is not allowed.
    group.admitTarget(group.options.target);
    return { create: (context) => ({ run: () => runSession(group, context) }), close: async () => {} };
  },
};
