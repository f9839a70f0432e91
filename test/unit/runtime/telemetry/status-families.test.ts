// Tests a node's Prometheus metrics about itself and, on the coordinator, about the run. The text must be valid for any
// label value and must omit unknown values.

import { describe, expect, it } from 'vitest';
import { prometheusText } from '../../../../node/results/present/outputs/codec/prometheus-text.ts';
import type { StatusView } from '../../../../node/runtime/control-handler.ts';
import { statusFamilies } from '../../../../node/runtime/telemetry/status-families.ts';
import type { MetricSnapshot } from '../../../../node/stats/metrics/metric-snapshot.ts';
import { readExposition } from '../../../support/results/exposition.ts';

const HOSTILE = 'a"b\\c\nd{}';

const status: StatusView = {
  statusVersion: 1,
  node: 'n1',
  swarmId: 's1',
  runId: 'r1',
  phase: 'running',
  nowSwarmMs: 5000,
  sinceT0Ms: 2500,
  coordinator: 'n1',
  term: 3,
  isCoordinator: true,
  shards: 4,
  shardsOwned: 4,
  scales: [],
  notes: [],
  workerPids: [7, 8],
  counters: { bytesIn: 1234, [HOSTILE]: 2 },
  waitingFor: null,
  shardMap: { owners: [], epochs: [], groups: [] },
  nodes: [
    { node: 'n1', name: 'one', load: true, voter: true, state: 'live', shards: 4, cores: 2, labels: {}, health: null },
    { node: 'n2', name: HOSTILE, load: true, voter: true, state: 'lost', shards: 0, cores: 2, labels: {}, health: null },
  ],
  board: {
    boardVersion: 1,
    scenario: 'x',
    phase: 'running',
    elapsedMs: 2500,
    totalMs: 9000,
    endpointsActive: 5,
    endpointsPlanned: 6,
    endpointsPeak: 6,
    nodesLive: 1,
    nodesExpected: 2,
    coordinator: 'one',
    term: 3,
    troubles: [],
    note: null,
    spending: null,
    groups: [{ group: HOSTILE, type: 'http', active: 5, planned: 6, peak: 6, ratePerS: null, p95Ms: 250, errorsPerS: 0 }],
  },
  thresholds: [
    { selector: 'http_req_duration', expression: 'p(95)<500', unit: 'ms', observed: 250, limit: 500, state: 'pass', abortOnFail: false },
    { selector: 'sip_mos', expression: 'avg>4', unit: 'count', observed: null, limit: 4, state: 'no-samples', abortOnFail: false },
  ],
} as unknown as StatusView;

function exposition(view: StatusView, isOpen = false): string {
  const source = { id: '12D3KooWx', name: 'one', vendor: '', region: '' };
  const snapshot: MetricSnapshot = { families: statusFamilies(view), source, run: 'r1', version: '0.1.0', startWallMs: 0, wallMs: 1 };
  return prometheusText(snapshot, isOpen);
}

describe('node and run metrics', () => {
  it('are valid exposition text for any label value', () => {
    expect(readExposition(exposition(status)).errors).toEqual([]);
    expect(readExposition(exposition(status, true), true).errors).toEqual([]);
    expect(exposition(status)).toContain('quilt_run_endpoints_planned{node="one",run="r1",group="a\\"b\\\\c\\nd{}"} 6\n');
    expect(exposition(status)).toContain('quilt_node_events_total{node="one",run="r1",event="bytesIn"} 1234\n');
    expect(exposition(status)).toContain('quilt_run_nodes{node="one",run="r1",state="lost"} 1\n');
  });

  it('omit unknown values', () => {
    const text = exposition(status);
    expect(text).toMatch(/^quilt_run_threshold_met\{.*expression="p\(95\)<500".*\} 1$/m);
    expect(text).not.toMatch(/^quilt_run_threshold_(met|observed)\{.*sip_mos/m);
    expect(text).not.toContain('quilt_run_cost_usd');
  });

  it.each([
    ['is still to come', [], 0],
    ['was refused', [{ state: 'refused', appliedSwarmMs: null }], 0],
    ['is applied', [{ state: 'applied', appliedSwarmMs: -60_000 }], 1],
    ['could not be healed', [{ state: 'stuck', appliedSwarmMs: -60_000 }], 1],
    ['has just begun and ended', [{ state: 'healed', commands: [], appliedSwarmMs: 4000 }], 1],
    ['ended with its load node', [{ state: 'unconfirmed', commands: [], appliedSwarmMs: -60_000 }], 0],
    ['is over', [{ state: 'healed', commands: [], appliedSwarmMs: -60_000 }], 0],
  ])('have one series for a repeated fault that %s', (_, hosts, value) => {
    const plays = [hosts, []].map((each) => ({ name: 'slow', type: 'proxy', hosts: each }));
    const lines = exposition({ ...status, plays } as unknown as StatusView).match(/^quilt_run_fault_active.*/gm);
    expect(lines).toEqual([`quilt_run_fault_active{node="one",run="r1",fault="slow",type="proxy"} ${value}`]);
  });

  it('include run metrics only on the coordinator', () => {
    const text = exposition({ ...status, isCoordinator: false });
    expect(text).not.toContain('quilt_run_');
    expect(text).toMatch(/^quilt_node_phase\{.*phase="running"\} 1$/m);
    expect(text).toMatch(/^quilt_node_phase\{.*phase="sealed"\} 0$/m);
  });
});
