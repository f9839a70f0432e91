// The ticket in the folder of another release cannot be read. The folder must still say where its report is, and must not
// claim that a swarm which this program cannot reach has ended.

import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { loadOrMakeIdentity } from '../../../../node/adapters/identity.ts';
import { FolderTarget } from '../../../../node/app/control/folder-target.ts';
import { reportLocationLines } from '../../../../node/app/control/report-location.ts';
import { rememberSwarm } from '../../../support/clouds/remembered-swarm.ts';
import { unwrap } from '../../../support/unwrap.ts';

function folderOfOtherRelease(dataFolder: string, otherVoters: readonly string[]): string {
  const folder = mkdtempSync(join(tmpdir(), 'quilt-other-release-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  mkdirSync(join(folder, dataFolder), { recursive: true });
  const seed = unwrap(loadOrMakeIdentity(join(folder, dataFolder, 'node.key'))).nodeId;
  rememberSwarm(folder, [seed, ...otherVoters], { seeds: [`/ip4/127.0.0.1/tcp/1/p2p/${seed}`] });
  writeFileSync(join(folder, 'ticket'), 'quilt2-abc');
  return folder;
}

it.each(['.', 'nodes/seed'])('names the other voters of a seed whose data is in %s', (dataFolder) => {
  expect(reportLocationLines(folderOfOtherRelease(dataFolder, ['voter-1'])).slice(1)).toEqual([expect.stringContaining('voter-1')]);
  expect(reportLocationLines(folderOfOtherRelease(dataFolder, []))).toEqual([]);
});

it.each([
  ['status', [], ['QUILT_RUN_OVER']],
  ['status', ['voter-1'], ['QUILT_RUN_OVER', 'QUILT_TICKET_VERSION']],
  ['order', [], ['QUILT_TICKET_VERSION']],
] as const)('fails the request %s, with the other voters %j, as %j', async (ask, voters, codes) => {
  const response = await new FolderTarget(folderOfOtherRelease('.', voters)).request({ ask });
  expect(response).toMatchObject({ problems: codes.map((code) => ({ code })) });
});
