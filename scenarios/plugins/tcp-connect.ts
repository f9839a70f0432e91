// An endpoint plug-in: opens a TCP connection at a fixed interval and measures the connect time.

import { connect } from 'node:net';
import { type EndpointContext, type EndpointPlugin, type GroupContext, type Infer, networkCause, schema } from 'quilt-swarm/plugin';

const options = schema.object({
  target: schema.string().refine((text) => /^[\w.-]+:\d+$/.test(text), 'expected host:port'),
  every: schema.duration().default(1000),
  timeout: schema.duration().default(5000),
});
type Options = Infer<typeof options>;

/** Connects and closes again. Resolves to null on success, or to the error, because a failure of the target is a result. */
function tryConnect({ target, timeout }: Options, signal: AbortSignal): Promise<Error | null> {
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

async function runSession({ options, clock, recorder }: GroupContext<Options>, context: EndpointContext): Promise<void> {
  const { signal } = context;
  const connectTime = recorder.trend('tcp_connect_duration');
  // From now on, all time that is not reported as delivered counts against the run.
  const responses = context.expect('response');
  for (let dueMs = context.dueMs; (await clock.until(dueMs, signal)) === 'due'; dueMs += options.every) {
    const error = await tryConnect(options, signal);
    if (signal.aborted) return;
    responses.attempt(error === null);
    if (error === null) {
      context.joined();
      // Measuring from the scheduled time avoids coordinated omission.
      connectTime.record(clock.nowMs() - dueMs);
    } else if (error.name === 'AbortError') context.fail('timeout', options.target);
    else {
      const { side, cause } = networkCause(error);
      if (side === 'target') context.fail(cause, error.message);
      else context.reportGeneratorError(cause, error.message);
    }
  }
}

export const endpointType: EndpointPlugin<Options> = {
  apiVersion: 1,
  type: 'tcp-connect',
  summary: 'opens TCP connections and measures the connect time',
  options,
  metrics: [{ name: 'tcp_connect_duration', kind: 'trend', unit: 'ms', help: 'time to connect', requests: { name: 'connect' } }],
  targets: ({ target }) => [target],
  costMillicores: ({ every }) => 0.02 + 100 / every,
  async prepare(group) {
    group.admitTarget(group.options.target);
    return { create: (context) => ({ run: () => runSession(group, context) }), close: async () => {} };
  },
};
