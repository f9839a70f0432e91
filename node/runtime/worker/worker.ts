// Entry point of a worker process, which its node starts with an IPC channel. The process lives only as long as the
// channel: without its node, nothing could receive its reports or stop it, so it exits immediately and the kernel
// closes its sockets. Processes started by endpoints die with it through their parent-death signal.

import { monotonicNowMs, wallNowMs } from '../../adapters/clock.ts';
import { environmentVariable } from '../../adapters/environment.ts';
import { loadWorkerTypes } from '../registry/endpoint-registry.ts';
import { MEMORY_VARIABLE, problemText, watchUserCode } from './code-watchdog.ts';
import { WorkerHost } from './host.ts';
import type { FromWorker, ToWorker } from './protocol.ts';

function send(message: FromWorker): void {
  // A closed channel ends the process through 'disconnect'. Until then, a failed send cannot be reported anywhere.
  if (process.connected) process.send?.(message, undefined, undefined, () => {});
}

const { ppid: nodePid } = process;
watchUserCode({
  blockedMsMax: 1000,
  memoryMbText: environmentVariable(MEMORY_VARIABLE),
  onProblem(problem) {
    send({ type: 'failing', message: problemText(problem) });
    // The node decides when to kill a blocked worker, unless the node is gone.
    return problem.kind === 'memory' || process.ppid !== nodePid ? 1 : undefined;
  },
});

const host = new WorkerHost({
  wallNowMs,
  nowMs: monotonicNowMs,
  send,
  loadTypes: loadWorkerTypes,
  onExit: () => process.exit(0),
});

process.on('message', (message) => host.handle(message as ToWorker));
process.on('disconnect', () => process.exit(0));
// Ctrl-C and a hangup reach the whole process group. The node decides when load ends, and its exit ends this process.
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => {});
process.on('uncaughtException', (error) => host.fault(error));
process.on('unhandledRejection', (reason) => host.fault(reason));
