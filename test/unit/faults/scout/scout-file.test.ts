// Tests scout.yaml: parsing, permissions, and resolving its names to processes and cgroups.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, symlinkSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { inspectHost } from '../../../../node/app/faults/host-faults.ts';
import type { FaultScope } from '../../../../node/faults/fault.ts';
import { parseCgroup } from '../../../../node/faults/scout/cgroups.ts';
import { policyViolationOf } from '../../../../node/faults/scout/fault-policy.ts';
import { realFolderOf, targetProcessesOf } from '../../../../node/faults/scout/fault-targets.ts';
import { findProcesses } from '../../../../node/faults/scout/processes.ts';
import { MONITOR_ONLY, parseScoutFile, readScoutFile } from '../../../../node/faults/scout/scout-file.ts';
import { faultType as pause } from '../../../../node/faults/types/pause.ts';
import { throttleChanges } from '../../../../node/faults/types/slow-disk.ts';
import { faultOf, PEER_CONTEXT, scoutFileOf } from '../../../support/faults/fault-harness.ts';
import { linux } from '../../../support/prerequisites.ts';

const folder = mkdtempSync(join(tmpdir(), 'quilt-scout-file-'));
afterAll(() => rmSync(folder, { recursive: true }));

function saveFile(name: string, content: string | Buffer): string {
  writeFileSync(join(folder, name), content);
  return join(folder, name);
}

describe('reading', () => {
  it("parses the manual's example, also as UTF-16 with CRLF", () => {
    const manual = readFileSync(new URL('../../../../docs/faults/faults.md', import.meta.url), 'utf8');
    const text = /^# scout\.yaml\nlabels:[^`]*/m.exec(manual)?.[0] ?? '';
    const parsed = readScoutFile(saveFile('windows.yaml', Buffer.from(`\ufeff${text.replaceAll('\n', '\r\n')}`, 'utf16le')));
    expect(parsed).toMatchObject({ value: { allow: { maxConcurrent: 2, maxDuration: 120_000 } } });
    expect(parsed).toEqual(parseScoutFile(text, 'scout.yaml'));
  });

  it.each(['', 'allow:\n  # faults: all\n'])('allows nothing with %j', (text) => {
    expect(parseScoutFile(text, 'scout.yaml')).toEqual({ ok: true, value: MONITOR_ONLY });
  });

  it.each([
    ['allow: { maxDuraton: 1m }', /did you mean maxDuration/],
    ['allow: { faults: [paus] }', /did you mean pause/],
    ['allow: { processes: [mixer] }', /not defined under processes/],
    ['allow: { ports: [70000] }', /1 to 65535/],
    ['allow: { peers: [10.0.0.0/33] }', /a network such as/],
    ['allow: { commands: { a: { run: [x] } } }', /undo/],
    ['processes: { a: { comm: a, unit: a } }', /exactly one/],
    ['processes: { a: { cgroup: / } }', /other than the root/],
    ['processes: { a: { unit: "*" } }', /one unit/],
  ])('rejects %s', (text, expectedMessage) => {
    const parsed = parseScoutFile(`\n${text}`, 'scout.yaml', ['pause']);
    expect(parsed).toMatchObject({ problems: [{ line: 2 }] });
    expect(JSON.stringify(parsed)).toMatch(expectedMessage);
  });
});

describe('permissions', () => {
  const file = scoutFileOf({
    processes: { mixer: { comm: 'mixer' }, sshd: { comm: 'sshd' } },
    allow: {
      faults: ['pause'],
      processes: ['mixer'],
      ports: ['10-20'],
      peers: ['10.1.0.0/16', 'db.example', { zone: 'b' }],
      paths: ['/srv/a'],
    },
  });
  const violationOf = (scope: FaultScope, forMs?: number) =>
    policyViolationOf(file, faultOf('pause', 'mixer', forMs), { ...pause, scope: () => scope });

  it('allows a fault within the permitted scope and duration', () => {
    const peers = ['10.1.2.0/24', '10.1.0.1', 'DB.example', { zone: 'b', role: 'media' }];
    expect(violationOf({ processes: ['mixer'], ports: [10, 20], peers, paths: ['/srv/a', '/srv/a/b/'] })).toBeNull();
    expect(violationOf({}, 300_001)).toContain('allow.maxDuration');
  });

  it.each<FaultScope>([
    { processes: ['sshd'] },
    { processes: ['constructor'] },
    { ports: [10, 21] },
    { ports: 'all' },
    { peers: 'all' },
    { peers: ['10.1.0.0/8'] },
    { peers: ['::/16'] },
    { peers: [{ role: 'media' }] },
    { paths: ['/srv/ab'] },
    { paths: ['/srv/a/../b'] },
    { commands: ['toString'] },
  ])('denies %j', (scope) => {
    expect(violationOf(scope)).toContain(`allow.${Object.keys(scope)[0]}`);
  });
});

describe.skipIf(linux.isMissing)(linux.title('fault targets'), () => {
  const contextOf = (input: unknown) => ({
    ...PEER_CONTEXT,
    host: inspectHost(),
    file: scoutFileOf(input),
    tag: '',
    forMs: 0,
    seed: 0,
  });

  it('are never the scout or its ancestors', () => {
    for (const pid of [1, process.ppid, process.pid])
      expect(targetProcessesOf('a', contextOf({ processes: { a: { pidFile: saveFile('pid', `${pid}\n`) } } })).ok).toBe(false);
  });

  it('are not taken from a stale pid file', () => {
    const pidFile = saveFile('pid', `${process.ppid}\n`);
    expect(findProcesses({ pidFile })).toHaveLength(1);
    utimesSync(pidFile, 1, 1);
    expect(findProcesses({ pidFile })).toEqual([]);
  });

  it('include the master from a pid file and its workers, but not other child programs', async () => {
    const script = `exec 3<&0; (read line <&3) & (printf other >/proc/self/comm; echo $!; read line <&3) & wait`;
    const master = spawn('sh', ['-c', script]);
    try {
      const worker = Number(String(await once(master.stdout, 'data')));
      expect(findProcesses({ pidFile: saveFile('pid', `${master.pid}\n`) }).map(({ pid }) => pid)).toEqual([master.pid, worker]);
    } finally {
      master.stdin.end();
    }
  });

  it('are not reached through a symlink that leaves the allowed paths', () => {
    symlinkSync('..', join(folder, 'out'));
    const context = contextOf({ allow: { paths: [folder] } });
    expect([folder, join(folder, 'out')].map((path) => realFolderOf(path, context).ok)).toEqual([true, false]);
  });
});

describe('cgroups', () => {
  it('are found in v1 and v2, including the subtree mounted in a container', () => {
    const mounts = '30 24 0:26 / /cg/two rw shared:4 - cgroup2 cgroup2 rw\n31 24 0:27 /box /cg/cpu rw - cgroup cgroup rw,cpu,cpuacct\n';
    expect(parseCgroup('3:cpu,cpuacct:/box/a\n0::/b\n', mounts, 'cpu')).toEqual({ version: 1, path: '/box/a', folder: '/cg/cpu/a' });
    expect(parseCgroup('3:cpu,cpuacct:/box/a\n0::/b\n', mounts, 'memory')).toEqual({ version: 2, path: '/b', folder: '/cg/two/b' });
    expect(parseCgroup('3:cpu,cpuacct:/other\n', mounts, 'cpu')).toBeNull();
    expect(parseCgroup('0::/../other\n', mounts, 'cpu')).toBeNull();
  });

  it('v2 keep an existing lower disk limit, and restore their limits on undo', () => {
    const original = '8:0 rbps=500 wbps=max riops=9000 wiops=max';
    saveFile('io.max', `18:0 rbps=1 wbps=1 riops=1 wiops=1\n${original}\n`);
    expect(throttleChanges({ version: 2, path: '/a', folder }, '8:0', 1000)).toMatchObject([
      { make: [{ text: '8:0 rbps=500 wbps=1000 riops=9000 wiops=max' }], undo: [{ text: original }] },
    ]);
  });
});
