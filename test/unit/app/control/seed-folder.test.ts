// Tests what a restarted `seed` makes of its folder, and where the folder says that the report is.

import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { FolderTarget } from '../../../../node/app/control/folder-target.ts';
import { readRememberedSwarm, updateMembers, writeMembers } from '../../../../node/app/control/member-file.ts';
import { makeSwarm, makeTicket } from '../../../../node/app/control/operator.ts';
import { reportLocationLines } from '../../../../node/app/control/report-location.ts';
import { inspectSeedFolder } from '../../../../node/app/run/seed-folder.ts';
import type { Member, MemberList } from '../../../../node/runtime/members/member-directory.ts';

const SEED: Member = { node: 'seed', name: 'seed', addresses: ['/ip4/127.0.0.1/tcp/1/p2p/seed'], isVoter: true, report: null };
const MANIFEST = { 'report/manifest.json': '{"planHash":"p1","scenarioName":"shop"}' };

/** The folder's ticket has expired. */
function seedFolder(list: Partial<MemberList> | null, files: Record<string, string> = {}): string {
  const folder = mkdtempSync(join(tmpdir(), 'quilt-seed-folder-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  mkdirSync(join(folder, 'report'));
  const ticket = makeTicket(makeSwarm(), {
    seeds: SEED.addresses,
    expectNodes: 1,
    witnesses: 1,
    joinWithinMs: 60_000,
    validMs: -1,
    program: '1',
  });
  const common = { 'operator.key': '', 'node.key': '', 'report/windows.bin': '', ticket: ticket.ok ? ticket.value : '' };
  for (const [name, text] of Object.entries({ ...common, ...files })) writeFileSync(join(folder, name), text);
  if (list !== null)
    writeMembers(folder, { runId: 'r1', phase: 'running', hasRoster: true, hasCoordinator: true, members: [SEED], ...list });
  return folder;
}

it.each([
  ['failed to start', null],
  ['was interrupted while it waited for nodes', { phase: 'forming', hasRoster: false, hasCoordinator: false }],
  ['gave up waiting for nodes', { phase: 'sealed', hasRoster: false }],
] as const)('frees the folder of a seed that %s', async (_case, list) => {
  const folder = seedFolder(list);
  expect(await inspectSeedFolder(folder, 'p1')).toEqual({ ok: true, value: null });
  expect(existsSync(join(folder, 'operator.key'))).toBe(false);
});

it('rejoins at once if the only voter was just killed', async () => {
  expect(await inspectSeedFolder(seedFolder({}, MANIFEST), 'p1')).toMatchObject({ value: { list: { runId: 'r1' } } });
});

it.each([
  ['a finished run', {}, { 'report/summary.json': '{"run":{}}' }, 'is over; for its report'],
  ['another scenario', {}, MANIFEST, 'belongs to a run of shop'],
  ['a run of another release', {}, { ...MANIFEST, ticket: 'quilt2-abc' }, 'was started by another release'],
  ['a run whose member list is damaged', null, { ...MANIFEST, members: '{' }, 'already belongs to another swarm'],
])('refuses the folder of %s', async (_case, list, files, message) => {
  const folder = seedFolder(list, files);
  expect(await inspectSeedFolder(folder, 'p2')).toMatchObject({ problems: [{ message: expect.stringContaining(message) }] });
  expect(existsSync(join(folder, 'operator.key'))).toBe(true);
});

it("names the other voters' folders and their artifact store", () => {
  const voter = { ...SEED, node: 'a', name: 'n1', report: { host: 'lab1', folder: '/data/report', artifacts: 's3://results' } };
  const folder = seedFolder({ members: [SEED, voter] });
  updateMembers(folder, { ...readRememberedSwarm(folder)!.list, members: [SEED, { ...voter, report: null }] });
  expect(reportLocationLines(folder).slice(1)).toEqual([
    '  lab1:/data/report  (n1 at 127.0.0.1:1)',
    "  quilt-swarm report 's3://results#r1'  (their artifact store)",
  ]);
});

it.each([
  ['was killed', true, 'stopped before the load started'],
  ['was interrupted', false, 'is over'],
])('tells `status` whether a seed that %s while it waited for nodes can resume', async (_case, hasCoordinator, message) => {
  const target = new FolderTarget(
    seedFolder({ phase: 'forming', hasRoster: false, hasCoordinator, members: [{ ...SEED, addresses: [] }] }),
  );
  onTestFinished(() => target.close());
  expect(await target.request({ ask: 'members' })).toMatchObject({ problems: [{ message: expect.stringContaining(message) }] });
});
