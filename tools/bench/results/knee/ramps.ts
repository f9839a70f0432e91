// The ramps of `knee`, and the rule by which a summary is right. To add a ramp, add a row to RAMPS.

import { CONFBRIDGE_MODES } from '../../../lab/mixers/confbridge.ts';
import type { Knee, ScoredSummary } from '../../shared/scored-runs.ts';
import { limitConnections, startBridge, startServer, type Target } from './targets.ts';

export interface Ramp {
  readonly start: () => Promise<Target>;
  /** The only group of the scenario. */
  readonly group: object;
  /** A healthy ramp has none. `resource` matches the server metric that shows the limit, if the scout measures one. */
  readonly limit?: { readonly unit: Knee['unit']; readonly resource?: RegExp };
  /** Its target uses so much CPU time that it would disturb other runs. */
  readonly runsAlone?: boolean;
}

const ERROR_MAX = 0.15;

const RISING = [{ ramp: '100%', over: '45s' }];
const STEPS = ['20%', '40%', '60%', '80%', '100%'].map((step) => ({ step, for: '9s' }));
const UP_AND_DOWN = [{ ramp: '100%', over: '22s' }, { hold: '5s' }, { ramp: '0%', over: '18s' }];

const request = (name: string) => ({ name, url: `/${name}` });
const HTTP = { baseUrl: '${targets.service}', timeout: '10s', requests: [request('search')] };
const MIX = [
  { choose: Object.entries({ list: 6, search: 3, report: 1 }).map(([name, weight]) => ({ weight, requests: [request(name)] })) },
];
const ABOUT_500_MS = { uniform: ['250ms', '750ms'] };

const users = (endpoints: number, behavior: object, shape: readonly object[] = RISING) => ({
  type: 'http',
  load: { endpoints, shape },
  behavior: { ...HTTP, ...behavior },
});
const arrivals = (rate: number, spacing: 'even' | 'poisson', shape: readonly object[] = RISING) => ({
  type: 'http',
  load: { rate, arrivals: spacing, shape },
  stay: '10s',
  behavior: { ...HTTP, repeat: 1 },
});
const calls = (endpoints: number, shape: readonly object[] = RISING) => ({
  type: 'sip',
  load: { endpoints, shape },
  behavior: { server: '${targets.service}', call: `sip:${CONFBRIDGE_MODES.healthy.prefix}1@127.0.0.1` },
});

/** The requests per second that fill the slots. */
const fillingRate = (slots: number) => (serviceMs: number) => (slots * 1000) / serviceMs;
/** The users that fill the slots, by Little's law. */
const fillingUsers = (slots: number, thinkMs: number) => (serviceMs: number) => (slots * (serviceMs + thinkMs)) / serviceMs;

export const RAMPS: Readonly<Record<string, Ramp>> = {
  pool: {
    start: () => startServer({ routes: { search: 50 }, slots: 8, exportsPool: true, kneeAt: fillingUsers(8, 100) }),
    group: users(80, { think: '100ms' }),
    limit: { unit: 'users', resource: /pool_/ },
  },
  core: {
    start: () => startServer({ routes: { search: 20 }, burnsCpu: true, kneeAt: fillingUsers(1, 500) }),
    group: users(55, { think: ABOUT_500_MS }),
    limit: { unit: 'users', resource: /process_cpu/ },
    runsAlone: true,
  },
  lock: {
    start: () => startServer({ routes: { search: 25 }, slots: 1, kneeAt: fillingRate(1) }),
    group: arrivals(65, 'even'),
    limit: { unit: 'arrivals' },
  },
  descriptors: {
    start: async () => limitConnections(await startServer({ routes: { search: 20 } }), 40),
    group: users(80, { think: ABOUT_500_MS, onFailure: 'continue' }),
    limit: { unit: 'users', resource: /process_descriptors/ },
  },
  bridge: {
    start: () => startBridge(20),
    group: calls(40),
    limit: { unit: 'calls', resource: /calls_/ },
  },

  'healthy-thinking': {
    start: () => startServer({ routes: { search: 50 }, slots: 16, exportsPool: true }),
    group: users(80, { think: '1s' }),
  },
  'healthy-no-think': {
    start: () => startServer({ routes: { search: 100 }, slots: 32, exportsPool: true }),
    group: users(16, { think: '0s' }),
  },
  'healthy-arrivals': {
    start: () => startServer({ routes: { search: 30 } }),
    group: arrivals(60, 'even'),
  },
  // The pool is half used at the peak, so a request seldom waits.
  'healthy-poisson': {
    start: () => startServer({ routes: { search: 80 }, noise: 0.3, slots: 8, exportsPool: true }),
    group: arrivals(50, 'poisson'),
  },
  'healthy-calls': {
    start: () => startBridge(100),
    group: calls(20),
  },
  'healthy-steps': {
    start: () => startServer({ routes: { search: 40 }, noise: 0.2, slots: 16, exportsPool: true }),
    group: users(50, { think: ABOUT_500_MS }, STEPS),
  },
  'healthy-up-and-down': {
    start: () => startServer({ routes: { search: 40 }, noise: 0.2 }),
    group: users(50, { think: ABOUT_500_MS }, UP_AND_DOWN),
  },
  'healthy-warming-cache': {
    start: () => startServer({ routes: { search: 15 }, cache: { keyCount: 300, missMs: 150 } }),
    group: users(50, { think: ABOUT_500_MS }),
  },
  // The p99 is ten times the median.
  'healthy-noisy': {
    start: () => startServer({ routes: { search: 40 }, noise: 1 }),
    group: users(40, { think: ABOUT_500_MS }),
  },
  'healthy-mix': {
    start: () => startServer({ routes: { list: 10, search: 60, report: 600 }, noise: 0.3, slots: 32, exportsPool: true }),
    group: users(50, { think: ABOUT_500_MS, requests: MIX }),
  },
};

/** Returns what is wrong with the summary of a ramp. A ramp with a limit has its knee at `knownLoad`. */
export function mistakesOf({ ramps = [], findings = [] }: ScoredSummary, limit: Ramp['limit'], knownLoad: number): string[] {
  const knee = ramps.find(({ outcome }) => outcome === 'knee');
  if (limit === undefined) {
    if (findings.length > 0) return ['a healthy run has a finding'];
    return knee === undefined ? [] : ['a healthy run has a knee'];
  }
  if (knee === undefined) return ['there is no knee'];
  const { unit, resource } = limit;
  const finding = findings.find(({ kind }) => kind === 'knee');
  const isClose = Math.abs((knee.load ?? 0) - knownLoad) <= knownLoad * ERROR_MAX;
  const mistakes: string[] = [];
  if (knee.unit !== unit || !isClose) mistakes.push(`the knee is at ${knee.load} ${knee.unit}`);
  if (finding === undefined) mistakes.push('no finding states the knee');
  else if (resource !== undefined && !finding.resources.some((name) => resource.test(name)))
    mistakes.push(`no resource matches ${resource}`);
  return mistakes;
}
