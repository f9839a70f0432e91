// Runs `npm run demo:outage` as a user would: to completion, interrupted during a fault, and on a machine without the
// prerequisites.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, expect, it, onTestFinished } from 'vitest';
import { EXIT } from '../../../node/base/errors.ts';
import { needsNetworkHarness } from '../../support/faults/network-harness.ts';
import { haveAllExited } from '../../support/leftover-processes.ts';
import { expectPassed, readSummaryText } from '../../support/results/verdicts.ts';
import { until } from '../../support/until.ts';

const need = needsNetworkHarness();
const script = fileURLToPath(new URL('../../../tools/lab/outage/demo.ts', import.meta.url));

function startDemo(environment: Record<string, string> = {}) {
  const folder = mkdtempSync(join(tmpdir(), 'outage-'));
  const child = spawn(process.execPath, [script], { detached: true, env: { ...process.env, TMPDIR: folder, ...environment } });
  onTestFinished(() => {
    child.kill();
    rmSync(folder, { recursive: true, force: true });
  });
  const demo = { folder, pid: child.pid!, text: '', ended: once(child, 'close') };
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => (demo.text += chunk));
  return demo;
}

describe.skipIf(need.isMissing)(need.title('the outage demo'), { timeout: 300_000 }, () => {
  it('reports the impact of the store and zone outages on callers', async () => {
    const demo = startDemo();
    const [exitCode] = await demo.ended;
    const report = readdirSync(demo.folder).find((name) => name.endsWith('-report')) ?? '';
    expectPassed(exitCode, readSummaryText(join(demo.folder, report)), demo.text);
    expect(demo.text).toContain('no rule is left on either host');
    expect(demo.text).toMatch(/ affected .*visitors/);
    expect(demo.text.slice(-800)).toMatch(/store-gone .* 0 of 20 .*\n +zone-gone .* 10 of 20 +10 /);
    await until('its processes have exited', () => haveAllExited(demo.folder));
  });

  it('cleans up after Ctrl-C', async () => {
    const demo = startDemo();
    await until('the store outage causes errors', () => demo.text.includes('status-503'), 200_000);
    expect(haveAllExited(demo.folder)).toBe(false);
    process.kill(-demo.pid, 'SIGINT');
    await demo.ended;
    await until('its processes have exited', () => haveAllExited(demo.folder));
    expect(readdirSync(demo.folder).filter((name) => name.startsWith('quilt-bench'))).toEqual([]);
  });

  it('lists missing prerequisites', async () => {
    const demo = startDemo({ PATH: '/nowhere' });
    expect(await demo.ended).toEqual([EXIT.badConfiguration, null]);
    expect(demo.text).toContain('nft (install nftables)');
  });
});
