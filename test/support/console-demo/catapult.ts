// A mock of the console's Catapult backend: scenarios, plans, stored runs, cloud providers and cost estimates. It writes
// no files, starts no processes and contacts no provider.

import { readFileSync } from 'node:fs';
import { basename } from 'node:path';
import { wallNowMs } from '../../../node/adapters/clock.ts';
import { fail, ok } from '../../../node/base/errors.ts';
import type {
  AddedFilesView,
  CloudRow,
  CostView,
  InstancesPlan,
  InstancesRequest,
  LiveMessage,
  PlanRequest,
  PlanView,
  RerunView,
  RunRow,
  ScenarioRow,
} from '../../../node/console/protocol.ts';
import type { CatapultService } from '../../../node/console/server/catapult.ts';
import { demoExamples } from './examples.ts';
import { createDemoFeed } from './feed.ts';

const DAY_MS = 86_400_000;
const DEMO_LAUNCH =
  'quilt-swarm launch spike.yaml --on aws:eu-central-1:c7i.large=6 --on gce:europe-west3:e2-standard-4=3 --host 203.0.113.7';

const credentialsProblem = (message: string, hint: string) => ({
  code: 'QUILT_CREDENTIALS',
  message,
  hint,
  line: null,
  column: null,
  key: null,
});

const clouds = (hostile: string): readonly CloudRow[] => [
  { name: 'local', summary: 'process groups on this computer, for trying a launch at no cost', hasSpot: false, regions: [], problem: null },
  {
    name: 'aws',
    summary: 'Amazon EC2',
    hasSpot: true,
    problem: null,
    regions: [
      { region: 'eu-central-1', machineTypes: ['c7i.large', 'c7i.xlarge', 'm7i.large'] },
      { region: 'us-east-1', machineTypes: ['c7i.large', 'c6i.large'] },
    ],
  },
  {
    name: 'gce',
    summary: 'Google Compute Engine',
    hasSpot: true,
    regions: [{ region: 'europe-west3', machineTypes: ['e2-standard-4', 'n2-standard-8'] }],
    problem: credentialsProblem(
      `no key file, and no metadata server${hostile}`,
      'set GOOGLE_APPLICATION_CREDENTIALS to the key file of a service account',
    ),
  },
];

const HOURLY_USD: Readonly<Record<string, number>> = { aws: 0.107, gce: 0.151, local: 0 };

function costOf(on: readonly string[]): CostView {
  const rows = on.map((onValue) => ({ cloud: onValue.split(':')[0] ?? '', machines: Number(/=(\d+)/.exec(onValue)?.[1] ?? 1) }));
  const known = rows.filter(({ cloud }) => HOURLY_USD[cloud] !== undefined);
  const vendors = known.map(({ cloud, machines }) => {
    const machinesUsd = machines * (HOURLY_USD[cloud] ?? 0) * 0.19;
    const [addressesUsd, trafficUsd] = machinesUsd === 0 ? [0, 0] : [machines * 0.005, machines * 0.021];
    return { cloud, machines, machinesUsd, addressesUsd, trafficUsd, totalUsd: machinesUsd + addressesUsd + trafficUsd };
  });
  const totalUsd = vendors.reduce((sum, vendor) => sum + vendor.totalUsd, 0);
  const missing = rows.filter((row) => HOURLY_USD[row.cloud] === undefined).map(({ cloud }) => `no price table for ${cloud}`);
  return {
    vendors,
    totalUsd,
    worstUsd: missing.length === 0 ? totalUsd * 2.5 : null,
    usdPerHour: totalUsd * 4,
    runMs: 660_000,
    missing,
    notes: ['prices of aws as of 2025-01-01'],
    lines: [`cost        about ${totalUsd.toFixed(4)} USD`],
  };
}

function demoInstancesPlan({ on, mix, host }: InstancesRequest): InstancesPlan {
  const onValues = mix.length > 0 ? mix.map((region) => `${region}:c7i.large=4`) : on;
  const isRemote = onValues.some((onValue) => !onValue.startsWith('local:'));
  const problems =
    isRemote && host === null
      ? [
          credentialsProblem(
            'cloud instances need an address at which they can reach this machine',
            '--host with the public address or name',
          ),
        ]
      : [];
  return { on: onValues, cost: costOf(onValues), problems };
}

/** Returns how a stored run was started. The run of the 27th was a cloud launch. */
function rerunView(id: string, hostile: string): RerunView {
  const isLaunch = id.includes('-27T');
  const on = ['aws:eu-central-1:c7i.large=6', 'gce:europe-west3:e2-standard-4=3'];
  const command = isLaunch ? DEMO_LAUNCH : 'quilt-swarm run rush-hour.yaml -n 3 -e callers=900';
  const machines = { on, mix: [], spotSharePercent: 0, host: '203.0.113.7', maxCostUsd: null };
  const variables: Record<string, string> = isLaunch ? {} : { callers: '900' };
  const request = { path: 'spike.yaml', variables, nodes: 3 };
  return {
    command,
    request: isLaunch ? { ...request, machines, tags: { team: 'blue' } } : request,
    more: isLaunch ? ['--out', `json=${hostile}`] : [],
    problems: [],
    isChanged: !isLaunch,
    cost: isLaunch ? costOf(on) : null,
  };
}

const scenarios: readonly ScenarioRow[] = [
  { path: 'bridge.yaml', name: 'bridge', description: 'Phones that call a bridge, enter a PIN and stay in the call', isValid: true },
  { path: 'spike.yaml', name: 'spike', description: 'A calm base load and two attack-like bursts', isValid: true },
  { path: 'rush-hour.yaml', name: 'rush-hour', description: 'All users join within a quarter of an hour', isValid: false },
];

const runs = (nowWallMs: number, hostile: string): RunRow[] =>
  (['running', 'pass', 'fail', 'tainted', 'pass', 'unknown'] as const).map((verdict, index) => ({
    id: `2026-11-${28 - index}T08-00-00-rush-hour`,
    scenario: `rush-hour${hostile}`,
    verdict,
    startedWallMs: nowWallMs - index * DAY_MS,
    durationMs: 600_000,
    exitCode: verdict === 'fail' ? 99 : verdict === 'pass' ? 0 : null,
    isKept: verdict !== 'unknown',
    reason: verdict === 'fail' ? 'sip_call_failed: rate<0.005 was not met: 0.81 %' : '',
    tags: { build: `${106 - index}${hostile}` },
    ...(index > 0 && index < 5 && { usersPeak: 46_000, p95Ms: 180 + index }),
    ...(index === 4 && { baselines: ['main'] }),
  }));

/** Every import or new scenario yields the same existing file. */
const addedFiles = (hostile: string): AddedFilesView => ({
  path: 'spike.yaml',
  files: ['spike.yaml'],
  notes: [
    `The password was left out: give it with -e password=...${hostile}`,
    'left out: requests to ads.example; use --keep HOST to include a host',
  ],
  command: 'quilt-swarm new spike.yaml --from visit.har',
});

/** Returns a fixed plan, or a problem at the position of the word `broken` in the text. */
function plan({ text, nodes, variables, machines: launchRequest, total = {} }: PlanRequest): PlanView {
  const machines = launchRequest === undefined ? null : demoInstancesPlan(launchRequest);
  const placementArgs = launchRequest === undefined ? `-n ${nodes}` : launchRequest.on.map((onValue) => `--on ${onValue}`).join(' ');
  const command = `quilt-swarm plan scenario.yaml ${placementArgs}`;
  const lines = text.split('\n');
  const line = lines.findIndex((one) => one.includes('broken'));
  if (line >= 0) {
    const column = (lines[line]?.indexOf('broken') ?? 0) + 1;
    const message = "groups.callers: unknown key 'broken'";
    return {
      ok: false,
      command,
      problems: [{ code: 'QUILT_KEY', message, hint: "did you mean 'behavior'?", line: line + 1, column, key: 'groups.callers.broken' }],
    };
  }
  const perNode = 1200 / nodes;
  return {
    ok: true,
    command,
    start: `quilt-swarm ${launchRequest === undefined ? 'run' : 'launch'} scenario.yaml ${placementArgs}`,
    machines,
    descriptions: { bridge: 'Address of the bridge', callers: 'Concurrent phones' },
    variables: { bridge: '127.0.0.1', port: '5060', callers: '1200', ...variables },
    durationMs: 390_000,
    endpointCount: 4200,
    activeMax: 1200,
    meetingCount: 40,
    shardCount: 24,
    total: { endpoints: total.endpoints ?? 1200, rate: total.rate ?? 25, forMs: total.forMs ?? 390_000 },
    groups: [{ name: 'callers', type: 'sip', peak: 1200, cores: 2.4 }],
    curve: {
      stepMs: 3250,
      total: Array.from({ length: 121 }, (_, index) => Math.round(1200 * Math.min(1, index / 18, (120 - index) / 9))),
    },
    nodesDefault: 4,
    nodes: Array.from({ length: nodes }, (_, index) => ({
      name: `node-${index + 1}`,
      shards: Math.ceil(24 / nodes),
      peak: Math.round(perNode),
      cores: 2.4 / nodes,
      capacityCores: 2,
    })),
    thresholds: ['sip_call_setup p(95)<2000', 'sip_mos p(5)>4.0'],
    metrics: [
      { name: 'sip_call_setup', kind: 'trend' },
      { name: 'sip_call_failed', kind: 'rate' },
    ],
    targets: ['sip:127.0.0.1:5060'],
    unplaceable: nodes === 1 && launchRequest === undefined ? ['group callers: 0.4 cores do not fit on any node: node-1 has 2 cores'] : [],
  };
}

/** Reads the example scenario with the same file name from scenarios/. */
export const demoScenarioText = (path: string): string =>
  readFileSync(new URL(`../../../scenarios/${basename(path)}`, import.meta.url), 'utf8');

export function createDemoCatapult(nodes: number, hostile: string): CatapultService {
  const storedRun = (id: string) => createDemoFeed({ seed: id.charCodeAt(9), nodes, totalS: 600, hostile });
  const noFolder = () => fail({ code: 'QUILT_NO_RUN', message: 'the demo has no folder' });
  return {
    scenarios: () => scenarios,
    read: (path) => ok(demoScenarioText(path)),
    save: () => ok({ command: '' }),
    createScenario: async () => ok(addedFiles(hostile)),
    addFile: () => ok(addedFiles(hostile)),
    plan: async (request) => plan(request),
    clouds: async () => clouds(hostile),
    start: async (request) => ok({ command: `quilt-swarm run ${request.path} -n ${request.nodes}` }),
    runs: () => runs(wallNowMs(), hostile),
    summary: async (id) => ok(storedRun(id).report(600, wallNowMs() - DAY_MS)),
    async timeline(id) {
      const { timeline, heat } = storedRun(id).timeline(0, 600, true);
      return ok({ timeline, heat });
    },
    rerunInfo: async (id) => ok(rerunView(id, hostile)),
    rerun: async (id) => ok({ command: rerunView(id, hostile).command }),
    watch: () => ok({ ok: true }),
    source: noFolder,
    folder: noFolder,
    capacityPage: noFolder,
    trendPage: async () => noFolder(),
    examples: () => ok({ examples: demoExamples(hostile), flaw: null }),
    resolveInside: () => null,
    started: () => null,
    startedHere: () => null,
    runFolder: () => null,
    interrupt: () => null,
  };
}

export function demoStarted(state: 'launching' | 'failed', hostile: string): LiveMessage {
  const isRunning = state === 'launching';
  const said = isRunning
    ? [
        'launching 9 machines: aws eu-central-1 6, gce europe-west3 3',
        `9 instances are starting; if this process crashes: quilt-swarm reap r7f3a2c${hostile}`,
      ]
    : [
        `aws eu-central-1: c7i.large has no capacity${hostile}`,
        'QUILT_LAUNCH_SHORT: run r7f3a2c got 2 machines and needs 9; the launched instances were terminated',
      ];
  const started = {
    command: `${DEMO_LAUNCH} --yes`,
    verb: 'launch' as const,
    isRunning,
    exitCode: isRunning ? null : 113,
    said,
    run: null,
  };
  return { type: 'started', started: { ...started, hasFailed: !isRunning } };
}
