// Entry point of a worker process, which its node starts with an IPC channel. The process lives only as long as the
// channel: without its node, nothing could receive its reports or stop it, so it exits immediately and the kernel
// closes its sockets. Processes started by endpoints die with it through their parent-death signal.

import { monotonicNowMs, wallNowMs } from '../../adapters/clock.ts';
import { loadEndpointTypes, loadNamedEndpointTypes } from '../registry/endpoint-registry.ts';
import { createWorkerHost } from './host.ts';
import type { FromWorker, ToWorker } from './protocol.ts';

const host = createWorkerHost({
  wallNowMs,
  nowMs: monotonicNowMs,
  send(message: FromWorker) {
    // A closed channel ends the process through 'disconnect'. Until then, a failed send cannot be reported anywhere.
    if (process.connected) process.send?.(message, undefined, undefined, () => {});
  },
  loadTypes: (names) => (names === undefined ? loadEndpointTypes() : loadNamedEndpointTypes(names)),
  onExit: () => process.exit(0),
});

process.on('message', (message) => host.handle(message as ToWorker));
process.on('disconnect', () => process.exit(0));
// Ctrl-C reaches the whole process group. The node decides when load ends, and its exit ends this process.
process.on('SIGINT', () => {});
process.on('SIGTERM', () => {});
process.on('uncaughtException', (error) => host.fault(error));
process.on('unhandledRejection', (reason) => host.fault(reason));
