// Runs a scenario inside the test process, with the real seed, load node, worker and summary. It saves the start of two
// processes, which is most of the cost of a short run, so it suits tables of cases.
//
// Use swarm-harness.ts for what belongs to the command or to a process: printed text, outputs, signals, scouts, lost nodes
// and uncaught exceptions. The load shares its thread with the test's servers and with concurrent runs, so keep it light.
// Preparing a script or a k6 script blocks that thread, so such a run must not overlap another.

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { Command } from 'commander';
import { monotonicNowMs, wallNowMs } from '../../../node/adapters/clock.ts';
import { makeRunId } from '../../../node/app/control/operator.ts';
import { addRunFlags, type RunFlags } from '../../../node/app/options/run-flags.ts';
import { composeSeedIn } from '../../../node/app/run/compose-seed.ts';
import { startHostedNode } from '../../../node/app/run/hosted-node.ts';
import { type PreparedRun, prepareRun } from '../../../node/app/run/prepare-run.ts';
import { submitRun } from '../../../node/app/run/submit-run.ts';
import { EXIT } from '../../../node/base/errors.ts';
import { DEFAULT_TIMING } from '../../../node/core/config.ts';
import { usedTypeNames } from '../../../node/plan/scenario-types.ts';
import { shardForNodes } from '../../../node/plan/shard-for-nodes.ts';
import type { Summary } from '../../../node/results/schemas/summary-types.ts';
import type { SpawnWorker } from '../../../node/runtime/dependencies.ts';
import { loadWorkerTypes } from '../../../node/runtime/registry/endpoint-registry.ts';
import { RUN_FILES } from '../../../node/runtime/run-folder.ts';
import { createRuntimeClock } from '../../../node/runtime/runtime-clock.ts';
import { machineCores } from '../../../node/runtime/telemetry/machine-limits.ts';
import { WorkerHost } from '../../../node/runtime/worker/host.ts';
import { isAddress } from '../../../node/scenario/quick.ts';
import { unwrap } from '../unwrap.ts';

export interface RunOptions {
  /** The contents of files by name. They are written to a temporary folder, in which a relative scenario path is resolved. */
  readonly files?: Readonly<Record<string, string>>;
  /** Flags of `run` that change the scenario or its verdict, such as `--for`, `--target` and `-e`. */
  readonly flags?: readonly string[];
  /** The number of load nodes, each with one worker. */
  readonly nodes?: number | undefined;
}

export interface ScenarioResult {
  /** The exit code of the run. */
  readonly code: number;
  readonly summary: Summary;
  /** The summary as `--json` prints it. */
  readonly json: string;
}

const LISTEN = ['/ip4/127.0.0.1/tcp/0'];
const TICKET_MS = 3_600_000;
/** A load node exits by itself after the run, and is stopped if it takes longer than this. */
const END_MS_MAX = 5_000;

/** Like an IPC channel, this copies each message and delivers it in a later turn of the event loop. */
const spawnWorker: SpawnWorker = (_index, handlers) => {
  let hasExited = false;
  function deliver<Message>(message: Message, receive: (copy: Message) => void): void {
    if (!hasExited) setImmediate(receive, structuredClone(message));
  }
  function exit(): void {
    deliver('exit code 0', handlers.exit);
    hasExited = true;
  }
  const host = new WorkerHost({
    wallNowMs,
    nowMs: monotonicNowMs,
    send: (message) => deliver(message, handlers.message),
    loadTypes: loadWorkerTypes,
    onExit: exit,
  });
  return {
    pid: process.pid,
    send: (message) => deliver(message, (copy) => host.handle(copy)),
    kill() {
      if (hasExited) return;
      exit();
      void host.close();
    },
  };
};

async function runSwarm(folder: string, prepared: PreparedRun, flags: RunFlags, nodes: number): Promise<ScenarioResult> {
  const swarmSettings = { expectNodes: nodes, isLedBySeed: true, formMsMax: DEFAULT_TIMING.formMsMax, ticketMs: TICKET_MS };
  const seed = unwrap(await composeSeedIn(folder, { ...swarmSettings, listen: LISTEN, announce: [] }));
  const loadNodes = Array.from({ length: nodes }, (_, index) =>
    startHostedNode({
      clock: createRuntimeClock(monotonicNowMs, wallNowMs),
      folder: join(folder, RUN_FILES.nodes),
      name: `node-${index + 1}`,
      types: usedTypeNames(prepared.scenario),
      listen: LISTEN,
      cores: machineCores() / nodes,
      workers: 1,
      spareWorkers: 0,
      spawnWorker,
    }),
  );
  for (const node of loadNodes) {
    node.onExit(seed.node.nodeExited);
    node.sendTicket(seed.ticket);
  }
  submitRun(seed, { runId: makeRunId(), prepared, flags });
  const { exit, message } = await seed.exited;
  await Promise.all(loadNodes.map((node) => node.end(END_MS_MAX)));
  const report = seed.node.report();
  if (!report) throw new Error(`The run produced no summary: ${message}`);
  const json = JSON.stringify(report.summary);
  return { code: EXIT[exit], summary: JSON.parse(json), json };
}

/** `scenario` is a URL, or the path of a scenario file or script. Rejects if it is invalid. */
export async function runScenario(scenario: string, { files = {}, flags = [], nodes = 1 }: RunOptions = {}): Promise<ScenarioResult> {
  const runFlags = addRunFlags(new Command().exitOverride()).parse(flags, { from: 'user' }).opts<RunFlags>();
  const folder = mkdtempSync(join(tmpdir(), 'quilt-scenario-'));
  try {
    for (const [name, content] of Object.entries(files)) writeFileSync(join(folder, name), content);
    const prepared = unwrap(await prepareRun(isAddress(scenario) ? scenario : resolve(folder, scenario), runFlags));
    return await runSwarm(mkdtempSync(join(folder, 'run-')), shardForNodes(prepared, nodes), runFlags, nodes);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}
