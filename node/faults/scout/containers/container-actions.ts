// Pauses, stops and restores containers through their runtime. A container is in the signal log before the request is
// sent, so any healer knows which ones to restore. A stopped one that has been removed meanwhile needs a replacement.

import { shellJoin } from '../../../base/shell-quote.ts';
import { pollUntil } from '../host-runtime.ts';
import type { ServiceRuntime } from '../services.ts';
import { commandContainer, inspectContainer, isUp, RuntimeRefusal } from './docker-api.ts';
import type { TargetContainer, TargetContainers } from './targets.ts';
import { findContainers } from './workloads.ts';

const EXIT_MS_MAX = 10_000;

/** After a reboot, the log does not tell which containers were hit, so all count. */
const hitOf = ({ all }: TargetContainers, { signalLog }: ServiceRuntime) =>
  all.filter(({ id }) => signalLog.state.workloads?.includes(id) ?? true);

async function stateOf(socket: string, { id, startedAt }: TargetContainer, { signalLog }: ServiceRuntime) {
  const state = (await inspectContainer(socket, id))?.State;
  const status = state?.Status ?? 'removed';
  const isSameRun = state?.StartedAt === startedAt && (isUp(status) || status === 'stopping');
  return { status, isAffected: isSameRun && signalLog.state.workloads?.includes(id) === true };
}

/** Uses `kill` rather than `stop`, whose response arrives only after the shutdown. Both suspend the restart policy. */
export async function disruptContainers(
  { socket, all, graceMs }: TargetContainers,
  { clock, signalLog: log }: ServiceRuntime,
): Promise<void> {
  log.record({ workloads: all.map(({ id }) => id), stopByMs: clock.nowMs() + graceMs });
  const results = await Promise.allSettled(
    all.map(({ id, name, signal }) =>
      commandContainer(socket, id, signal === null ? 'pause' : `kill?signal=${signal}`).catch((error: Error) => {
        if (error instanceof RuntimeRefusal) log.tryRecord({ workloads: log.state.workloads?.filter((other) => other !== id) ?? [] });
        throw new Error(`${name}: ${error.message}`);
      }),
    ),
  );
  for (const result of results) if (result.status === 'rejected') throw result.reason;
}

const areReplaced = async ({ socket, all, replacement }: TargetContainers): Promise<boolean> =>
  replacement === undefined || (await findContainers(socket, replacement.selector)).length >= all.length;

async function restore(containers: TargetContainers, container: TargetContainer, runtime: ServiceRuntime): Promise<void> {
  const { socket, replacement } = containers;
  const { id, name, signal } = container;
  const { clock, signalLog: log } = runtime;
  const state = () => stateOf(socket, container, runtime);
  if (signal === null) {
    const { status, isAffected } = await state();
    if (isAffected && status === 'paused') await commandContainer(socket, id, 'unpause');
    return;
  }
  const hasExited = async (): Promise<boolean> => !(await state()).isAffected;
  if (!(await pollUntil(clock, signal === 'SIGKILL' ? EXIT_MS_MAX : log.state.stopByMs - clock.nowMs(), hasExited))) {
    if (signal !== 'SIGKILL') log.tryRecord({ killed: `the container ${name} did not shut down in time and got SIGKILL` });
    await commandContainer(socket, id, 'kill?signal=SIGKILL');
    await pollUntil(clock, EXIT_MS_MAX, hasExited);
  }
  const { status } = await state();
  if (status === 'removed') await pollUntil(clock, replacement?.withinMs ?? 0, () => areReplaced(containers));
  else if (!isUp(status)) await commandContainer(socket, id, 'start');
}

/** A container that fails does not keep the others down. */
export async function restoreContainers(containers: TargetContainers, runtime: ServiceRuntime): Promise<void> {
  const results = await Promise.allSettled(hitOf(containers, runtime).map((container) => restore(containers, container, runtime)));
  for (const result of results) if (result.status === 'rejected') throw result.reason;
}

/** Throws the reason if a container is not restored. */
export async function requireRestored(containers: TargetContainers, runtime: ServiceRuntime): Promise<true> {
  for (const container of hitOf(containers, runtime)) {
    const { status, isAffected } = await stateOf(containers.socket, container, runtime);
    if (status === 'removed' && !(await areReplaced(containers)))
      throw new Error(
        `the container ${container.name} was removed, and nothing has replaced it: create it again${runtime.signalLog.abandonHint()}`,
      );
    const isRestored =
      container.signal === null ? !isAffected || status !== 'paused' : status === 'removed' || (isUp(status) && !isAffected);
    if (!isRestored) throw new Error(`the container ${container.name} is ${isAffected ? 'still ' : ''}${status}`);
  }
  return true;
}

export async function isAnyUnpaused({ socket, all }: TargetContainers, runtime: ServiceRuntime): Promise<boolean> {
  const states = await Promise.all(all.map((container) => stateOf(socket, container, runtime)));
  return states.some(({ status, isAffected }) => isAffected && status === 'running');
}

/** curl works with either runtime, whichever client is installed. */
export const containerCommand = (socket: string, name: string, command: 'unpause' | 'start'): string =>
  shellJoin('curl', '-X', 'POST', '--unix-socket', socket, `http://localhost/containers/${name}/${command}`);

export const restoreCommands = ({ socket, all }: TargetContainers): string[] =>
  all.map(({ name, signal }) => containerCommand(socket, name, signal === null ? 'unpause' : 'start'));
