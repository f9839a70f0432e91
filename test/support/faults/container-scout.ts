// Fills a disk of process-sandbox.ts from another mount namespace, as the agent's DaemonSet does, and prints what happened. Both
// namespaces have a folder /srv/node/data, each on a small disk of its own.

import { readdirSync } from 'node:fs';
import { localHostRuntime } from '../../../node/app/faults/host-environment.ts';
import type { HostFaultContext } from '../../../node/faults/fault.ts';
import { performAction, shellCommandsOf } from '../../../node/faults/scout/actions.ts';
import { SignalLog } from '../../../node/faults/scout/signal-log.ts';
import { undoAll } from '../../../node/faults/scout/undo.ts';
import { faultType } from '../../../node/faults/types/disk-full.ts';
import { scoutFileOf } from './fault-harness.ts';

if (process.ppid !== 1) throw new Error('must be started by process-sandbox.ts');
const context = { file: scoutFileOf({ allow: { paths: ['/proc/1/root'] } }), tag: 'quilt_1' } as HostFaultContext;
const runtime = { ...localHostRuntime(), signalLog: new SignalLog() };
const files = () => ({ node: readdirSync('/proc/1/root/srv/node/data'), pod: readdirSync('/srv/node/data') });

async function fill(link: string) {
  const changes = await faultType.changes({ path: `/proc/1/root/srv/node/${link}`, leave: 0 }, context);
  if (!changes.ok) return changes.problems[0]?.hint;
  const { make, undo } = changes.value[0]!;
  await performAction(make[0]!, runtime);
  const commands = shellCommandsOf(undo[0]!, runtime.signalLog);
  return { during: files(), commands, outcome: await undoAll(changes.value, runtime), after: files() };
}

process.stdout.write(JSON.stringify({ absoluteLink: await fill('far'), relativeLink: await fill('near') }));
