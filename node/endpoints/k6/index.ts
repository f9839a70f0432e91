// Endpoint type `k6`: the user's own k6 runs their unchanged script, and each shard is one execution segment. inspect.ts
// archives the script and reads its options, process.ts supervises k6, segment.ts runs a shard, samples.ts records k6's
// samples, and hooks.ts runs `setup()` and `teardown()`.

import type {
  Endpoint,
  EndpointContext,
  EndpointFactory,
  EndpointPartition,
  EndpointType,
  GroupContext,
  ValidationEnvironment,
} from '../../api/endpoint.ts';
import type { MachineNeeds } from '../../api/machine-needs.ts';
import type { Problem } from '../../base/errors.ts';
import { targetPatternOf } from '../../base/host-port.ts';
import { K6 } from '../../base/programs/known-programs.ts';
import type { Series } from '../../stats/stats-types.ts';
import { SENT_K6 } from './command.ts';
import { runHook } from './hooks.ts';
import { MISSING_K6, resolveTest } from './inspect.ts';
import { metricsOf } from './metrics.ts';
import { type K6Options, optionsSchema } from './options.ts';
import { Segment } from './segment.ts';

/** Time for k6 to be resumed, and to write its last samples and exit. */
const EXIT_MS = 5000;

function check({ targets }: K6Options, environment: ValidationEnvironment): Problem[] {
  const problems = targets.flatMap((target, index): Problem[] => {
    const hint = 'write a URL, host:port or host:*';
    return targetPatternOf(target) === null
      ? [{ code: 'QUILT_K6_TARGET', message: `invalid target ${target}`, hint, key: `targets[${index}]` }]
      : [];
  });
  return environment.commandExists(SENT_K6) || environment.commandExists('k6') ? problems : [...problems, MISSING_K6];
}

/** The script sees the same variables on every machine (command.ts), so only the program can be missing. */
function needs({ preinstalled }: K6Options): MachineNeeds {
  const hint = 'send yours with --with k6=FOLDER, a folder that contains only k6; to launch anyway, set preinstalled: true in the behavior';
  return { programs: [{ ...K6, commands: [SENT_K6, ...K6.commands], ...(!preinstalled && { refusal: { code: MISSING_K6.code, hint } }) }] };
}

function warnings({ details, environment }: K6Options): Problem[] {
  const outputs = ['K6_OUT', 'K6_WEB_DASHBOARD'].filter((name) => name in environment);
  const unused = outputs.map(
    (name) => `${name} has no effect, because no k6 process has the results of the whole run: use --out or --console`,
  );
  return [...(details?.warnings ?? []), ...unused].map((message) => ({ code: 'QUILT_K6_OPTION', message, key: 'script' }));
}

/** k6 cannot begin in the middle of a segment, and starting over would repeat load that was already sent. */
function lostSegment(context: EndpointContext): Endpoint {
  const { stripe, stripes } = context.partition;
  const example = `segment ${stripe + 1} of ${stripes} lost its node or worker, and k6 cannot resume it, so the rest of its load is missing`;
  return { run: async () => (context.endpointIndex === stripe ? context.reportGeneratorError('segment-lost', example) : undefined) };
}

async function prepare(group: GroupContext<K6Options>): Promise<EndpointFactory> {
  const { targets, test } = group.options;
  for (const target of targets) if (!target.endsWith('*')) group.admitTarget(target);
  const segments = new Map<number, Segment>();
  const hookSeries: Series[] = [];
  const segmentOf = (partition: EndpointPartition): Segment => {
    return segments.getOrInsertComputed(partition.stripe, () => new Segment(group, partition));
  };
  return {
    prepareSegment: (partition) => segmentOf(partition).paused,
    create(context) {
      if (context.partition.isResumed) {
        void segments.get(context.partition.stripe)?.close();
        return lostSegment(context);
      }
      const segment = segmentOf(context.partition);
      return { run: () => segment.attend(context), leave: () => segment.leave(context) };
    },
    ...(test?.hasSetup && { setup: (context) => runHook('setup', group, context, hookSeries) }),
    ...(test?.hasTeardown && { teardown: async (context) => void (await runHook('teardown', group, context, hookSeries)) }),
    activeUsers: () => [...segments.values()].reduce((sum, { activeVus }) => sum + activeVus, 0),
    takeSeries: () => [...hookSeries.splice(0), ...segments.values().flatMap((segment) => segment.takeSeries())],
    close: async () => void (await Promise.all([...segments.values()].map((segment) => segment.close()))),
  };
}

export const endpointType: EndpointType<K6Options> = {
  type: 'k6',
  summary: 'your own k6 runs your unchanged k6 script in execution segments, with merged metrics and thresholds',
  options: optionsSchema,
  resolve: resolveTest,
  check,
  needs,
  warnings,
  targets: ({ targets }) => targets,
  metrics: [],
  metricsOf,
  costMillicores: ({ costMillicores }) => costMillicores,
  // The plan has an endpoint for every virtual user that k6 may allocate, so the cost of the busy ones is spread over them.
  expectedUse: ({ costMillicores, test, details }) =>
    test && details && { millicores: costMillicores * Math.min(1, details.busyVus / test.vusMax) },
  ownTest: ({ test }) => ({
    users: test?.vusMax ?? 0,
    durationMs: test?.durationMs ?? 0,
    gracefulStopMs: (test?.gracefulStopMs ?? 0) + EXIT_MS,
    thresholds: test?.thresholds ?? [],
  }),
  hasSetupOrTeardown: ({ test }) => test !== undefined && (test.hasSetup || test.hasTeardown),
  once: (options) => ({ options, endsItself: true, notJoined: 'k6 did not start' }),
  prepare,
};
