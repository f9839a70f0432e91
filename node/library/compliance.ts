// The public module `quilt-swarm/compliance`: the suites that built-in types pass, for plug-ins (docs/write/plugins.md). Each
// function returns cases for any test runner, and throws if the plug-in does not match its contract.

import type { Socket } from 'node:net';
import type { EndpointPlugin, FaultPlugin, MetricSourcePlugin, OutputPlugin, Sample } from '../api/plugin.ts';
import { type PluginExports, pluginOf } from '../api/plugin-exports.ts';
import { faultTypeOfPlugin } from '../faults/fault-plugin.ts';
import { sourceOfPlugin } from '../results/measure/sources/shared/source-plugin.ts';
import { endpointTypeOfPlugin } from '../runtime/registry/plugin-host.ts';
import type { ComplianceCase } from './compliance/case.ts';
import { type EndpointSubject, endpointCases } from './compliance/endpoint-cases.ts';
import { appliedFaultCase, faultCases } from './compliance/fault-cases.ts';
import { openMisbehavingServer } from './compliance/misbehaving-server.ts';
import { pluginCases } from './compliance/plugin-cases.ts';
import { sourceCases } from './compliance/source-cases.ts';
import { T0_MS } from './compliance/source-harness.ts';
import { countOpenHandles, noMoreHandlesThan, settled } from './compliance/waits.ts';

export type { ComplianceCase };

function checked<Key extends keyof PluginExports>(key: Key, plugin: unknown): PluginExports[Key] {
  const result = pluginOf({ [key]: plugin }, key);
  if (!result.ok) throw new Error(result.problems.map(({ message }) => message).join('\n'));
  return result.value;
}

export interface EndpointSample {
  /** Returns a behavior with short timeouts whose target is this TCP port of 127.0.0.1. */
  behavior(port: number): object;
  /** A metric that must be recorded against a healthy target. */
  readonly expectedMetric: string;
  /** Handles a connection as a healthy target would. Default: echo. */
  serve?(socket: Socket): void;
  /** Set if the type ignores what the target sends, so that invalid data is not a failure. */
  readonly isConnectOnly?: boolean;
}

export function endpointCompliance<Options>(plugin: EndpointPlugin<Options>, sample: EndpointSample): ComplianceCase[] {
  const valid = checked('endpointType', plugin);
  const subject: EndpointSubject = {
    type: endpointTypeOfPlugin(valid),
    behavior: (port) => sample.behavior(port),
    expectedMetric: sample.expectedMetric,
    unnoticedModes: sample.isConnectOnly ? ['resetting', 'garbage', 'half'] : [],
    startServer: () => openMisbehavingServer((socket) => (sample.serve ? sample.serve(socket) : socket.pipe(socket))),
  };
  return [...endpointCases(subject), ...pluginCases(valid, subject, sample.isConnectOnly === true)];
}

export interface FaultSample {
  /** If given, the suite applies the fault with these options to this machine, and undoes it. */
  readonly applyWith?: unknown;
}

export function faultCompliance<Options>(plugin: FaultPlugin<Options>, { applyWith }: FaultSample = {}): ComplianceCase[] {
  const fault = checked('faultType', plugin);
  return [...faultCases(faultTypeOfPlugin(fault)), ...(applyWith === undefined ? [] : [appliedFaultCase(fault, applyWith)])];
}

export interface OutputSample {
  /** The argument of `--out`. */
  readonly argument: string;
  /** Throws unless the destination has received these samples. */
  verify(samples: readonly Sample[]): void | Promise<void>;
}

const TAGS = { group: 'visitors', node: 'node-1' };
const SAMPLES: readonly Sample[] = [
  {
    metric: 'http_req_duration',
    kind: 'trend',
    timeMs: T0_MS,
    tags: { ...TAGS, name: 'GET /a b,c="d"\\\né' },
    value: 2,
    aggregates: { count: 2, sum: 4, min: 1, max: 3, p50: 1, p90: 3, p95: 3, p99: 3 },
  },
  { metric: 'http_reqs', kind: 'counter', timeMs: T0_MS + 1000, tags: TAGS, value: 2, aggregates: {} },
  { metric: 'http_req_failed', kind: 'rate', timeMs: T0_MS + 1000, tags: TAGS, value: 0, aggregates: { pass: 0, total: 2 } },
  { metric: 'ep_active', kind: 'gauge', timeMs: T0_MS, tags: {}, value: 1, aggregates: { min: 1, max: 1 } },
];

export function outputCompliance<Summary>(plugin: OutputPlugin<Summary>, sample: OutputSample): ComplianceCase[] {
  checked('output', plugin);
  const send = async (batches: readonly (readonly Sample[])[]): Promise<void> => {
    const before = countOpenHandles();
    const output = await settled(plugin.start(sample.argument), 'start()');
    for (const batch of batches) await settled(output.write(batch), 'write()');
    await settled(output.finish(null), 'finish()');
    await noMoreHandlesThan(before);
  };
  return [
    { name: 'finishes a run without samples or a summary, and closes its connections', run: () => send([]) },
    {
      name: 'delivers samples of every kind, with any tags and in any order of time',
      run: () => send([SAMPLES.slice(0, 2), SAMPLES.slice(2)]).then(() => sample.verify(SAMPLES)),
    },
  ];
}

export interface MetricSourceSample {
  /** Mocks the source's HTTP API: returns a JSON body with one point at `sampleMs`, or null for an invalid request. */
  respond(request: { readonly url: URL; readonly headers: object; readonly body: string }, sampleMs: number, nowMs: number): unknown;
  /** Returns the value of `from` for the mock at this origin. Default: the origin. */
  from?(origin: string): string;
  /** Set if `check` returns the time of the source's server. */
  readonly hasClock?: boolean;
}

export function metricSourceCompliance(plugin: MetricSourcePlugin, sample: MetricSourceSample): ComplianceCase[] {
  const { respond, from, hasClock = false } = sample;
  return sourceCases({ source: sourceOfPlugin(checked('metricSource', plugin)), respond, from }, hasClock);
}
