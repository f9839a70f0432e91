// `npm run test:vm [GROUP | GROUP/CASE]...`: tests faults and launches against a virtual machine with its own kernel,
// systemd, Docker and kubelet. docs/develop/labs.md describes the options. A case that did not run counts as failed.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { err, out } from '../../../node/adapters/terminal.ts';
import { EXIT } from '../../../node/base/errors.ts';
import { findExecutable } from '../../../node/base/programs/find-executable.ts';
import { CONTROL_PLANE_PROGRAMS } from '../kubernetes/control-plane.ts';
import { cachedDisks, cachedQemu } from './disks.ts';
import { selectGroups } from './groups.ts';
import { findMachine, startMachine, stopMachine } from './machine.ts';
import { buildProgram } from './program.ts';

/** With the builds and the shutdown, an invocation stays below 40 minutes. */
const LIMIT_MS = 39 * 60_000;
const PROGRAMS = ['mmdebstrap', 'debootstrap', 'podman', 'runc', 'slirp4netns', 'mke2fs', 'ip', 'ssh', 'kubelet', 'kubectl'];
const FLAG = { type: 'boolean', default: false } as const;

function findProblem(names: readonly string[]): string | undefined {
  const unknown = names.find((name) => selectGroups([name]).length === 0);
  if (unknown !== undefined) return `there is no group or case ${unknown}: --list shows them`;
  if (process.platform !== 'linux' || process.arch !== 'x64' || process.getuid?.() !== 0) return 'the lab needs root on x64 Linux';
  const missing = [...PROGRAMS, ...CONTROL_PLANE_PROGRAMS].filter((program) => findExecutable(program) === undefined);
  return missing.length === 0 ? undefined : `${missing.join(', ')} not found: docs/develop/labs.md lists the packages of the lab`;
}

/** Returns the number of cases that passed. */
async function runCases(disks: string, names: readonly string[]): Promise<number> {
  const remainingMs = Math.max(0, Math.round(LIMIT_MS - performance.now()));
  const command = [
    ['--pdeathsig', 'KILL', 'nsenter', `--net=/proc/${findMachine()?.pid}/ns/net`],
    // As the first process of the namespace, the shell reaps its orphans.
    ['unshare', '--pid', '--mount-proc', '--kill-child', 'sh', '-c', '"$@"; exit', 'sh'],
    [process.execPath, join(import.meta.dirname, 'run-cases.ts'), disks, String(remainingMs), ...names],
  ];
  const child = spawn('setpriv', command.flat(), { stdio: ['ignore', 'inherit', 'inherit', 'ipc'] });
  let passed = 0;
  child.on('message', (count) => {
    passed = Number(count);
    child.kill('SIGKILL');
  });
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => child.kill('SIGKILL'));
  await once(child, 'close');
  return passed;
}

async function main(): Promise<number> {
  const options = { list: FLAG, keep: FLAG, stop: FLAG, 'reuse-build': FLAG };
  const { values, positionals: names } = parseArgs({ options, allowPositionals: true });
  const groups = selectGroups(names);
  const titles = groups.flatMap((group) => group.cases.map(({ name }) => `${group.name}/${name}`));
  if (values.list) for (const title of titles) out(title);
  if (values.stop) await stopMachine();
  if (values.list || values.stop) return EXIT.pass;
  const problem = findProblem(names);
  if (problem !== undefined) {
    err(problem);
    return EXIT.badConfiguration;
  }
  const [qemu, disks] = [cachedQemu(), cachedDisks()];
  buildProgram({ needsImage: groups.some(({ needsImage }) => needsImage), reusesBuild: values['reuse-build'] });
  if (!findMachine()?.commandLine.includes(disks)) {
    await stopMachine();
    startMachine(qemu, disks);
  }
  const passed = await runCases(disks, names);
  if (values.keep) out('the guest keeps running; to end it: npm run test:vm -- --stop');
  else await stopMachine();
  out(`${passed} passed, ${titles.length - passed} failed`);
  return passed === titles.length ? EXIT.pass : 1;
}

process.exitCode = await main();
