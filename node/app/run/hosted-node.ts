// Runs the only load node of a local swarm in the process of its seed, which saves a process with the same code. It is an
// ordinary node with its own identity, folder and workers, and it joins with the ticket.

import { join } from 'node:path';
import { unsetVariable } from '../../adapters/environment.ts';
import { describeExit, EXIT, exitForProblems, isDiskFull, type Problem } from '../../base/errors.ts';
import type { RuntimeClock, SpawnWorker } from '../../runtime/dependencies.ts';
import { makeFolder } from '../../runtime/make-folder.ts';
import type { NodeExit, NodeProcess } from '../../runtime/node-contract.ts';
import { removeBundles } from '../../runtime/remove-bundles.ts';
import { startWorkersEarly } from '../../runtime/worker-pool/early-workers.ts';
import { type ComposeInit, composeNode, workerSpawnerFor } from '../compose/compose-node.ts';
import { settingsOf } from '../compose/joining.ts';
import { unsetHeaderVariables } from '../compose/outputs.ts';
import { readTicketArgument } from '../control/ticket-argument.ts';
import { type ChildNodes, linkBlob } from './child-nodes.ts';
import { takeFirstWorker } from './first-worker.ts';
import type { WorkerCounts } from './local-workers.ts';

export interface HostedNodeInit extends WorkerCounts, Pick<ComposeInit, 'listen' | 'cores' | 'extrasFolder' | 'inProcessPeers'> {
  readonly clock: RuntimeClock;
  /** Parent of the node's data folder. */
  readonly folder: string;
  readonly name: string;
  /** The endpoint types of the scenario. */
  readonly types: readonly string[];
  /** Default: each worker is a child process. */
  readonly spawnWorker?: SpawnWorker;
}

const nodeExitOf = (problems: readonly Problem[]): NodeExit => ({
  exit: exitForProblems(problems),
  message: problems.map(({ message }) => message).join('\n'),
});

/** Starts the workers at once, so that they load their code while the seed starts. */
export function startHostedNode({ clock, folder, name, types, spawnWorker, ...settings }: HostedNodeInit): ChildNodes {
  const dataFolder = join(folder, name);
  makeFolder(dataFolder, 0o700);
  // Workers inherit this environment, and must see neither the ticket of another swarm nor the credentials of outputs.
  unsetVariable('QUILT_TICKET');
  unsetHeaderVariables();
  const spawn = spawnWorker ?? workerSpawnerFor(dataFolder, settings.cores, takeFirstWorker());
  const earlyWorkers = startWorkersEarly(spawn, settings.workers, types);
  const ticketText = Promise.withResolvers<string | null>();
  const started = Promise.withResolvers<NodeProcess>();

  const runNode = async (text: string | null): Promise<NodeExit> => {
    if (text === null) return { exit: 'stoppedByOperator', message: 'the run did not start' };
    const ticket = readTicketArgument(text);
    if (!ticket.ok) return nodeExitOf(ticket.problems);
    const composed = await composeNode({
      ...settingsOf(ticket.value),
      ...settings,
      dataFolder,
      runFolder: join(dataFolder, 'report'),
      announce: [],
      labels: { name },
      price: null,
      role: 'load',
      waitsLongerForCoordinator: true,
      version: ticket.value.program,
      earlyWorkers,
    });
    if (!composed.ok) return nodeExitOf(composed.problems);
    started.resolve(composed.value.node);
    return composed.value.exited;
  };

  let outcome: NodeExit | null = null;
  const exited = ticketText.promise
    .then(runNode)
    .finally(() => earlyWorkers.close(clock))
    .catch((error): NodeExit => ({ exit: isDiskFull(error) ? 'storageFailed' : 'internalFault', message: String(error) }))
    .then((nodeExit) => {
      outcome = nodeExit;
      removeBundles(dataFolder);
      return describeExit(nodeExit.exit);
    });

  return {
    nodes: [
      {
        name,
        pid: process.pid,
        isRunning: () => outcome === null,
        exitCode: () => (outcome === null ? null : EXIT[outcome.exit]),
        exited,
        output: () => outcome?.message ?? '',
      },
    ],
    sendTicket: ticketText.resolve,
    onExit: (listener) => void Promise.all([started.promise, exited]).then(([node]) => listener(node.self)),
    linkBlob(sourceFolder, hash) {
      if (outcome === null) linkBlob(sourceFolder, dataFolder, hash);
    },
    async end(graceMs) {
      ticketText.resolve(null);
      const cancel = clock.after(graceMs, () => void started.promise.then((node) => node.signal('orphaned')));
      await exited;
      cancel();
    },
  };
}
