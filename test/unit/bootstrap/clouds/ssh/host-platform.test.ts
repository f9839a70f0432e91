// Tests that ssh hosts with an unsupported OS or architecture get no load. The hosts are mocks that respond like `uname`.

import { machine } from 'node:os';
import { describe, expect, it } from 'vitest';
import { defaultArchitecture } from '../../../../../bootstrap/bundle/platform.ts';
import type { CloudLaunchRequest } from '../../../../../bootstrap/cloud.ts';
import { inspectionScript } from '../../../../../bootstrap/clouds/ssh/host-scripts.ts';
import { createSshCloud } from '../../../../../bootstrap/clouds/ssh/index.ts';

const PLATFORMS: Record<string, string> = { mac: `Darwin ${machine()}`, mainframe: 'Linux s390x', same: 'Linux x86_64' };
const hosts = Object.keys(PLATFORMS).map((name) => ({ name, host: name, user: null, port: 22, cores: null, labels: {}, folder: 'x' }));
const cloud = createSshCloud(new Map([['lab', hosts]]), async (host, program) => {
  if (program === inspectionScript(host)) return { lines: [`platform ${PLATFORMS[host.name]}`], error: null };
  return { lines: program.includes('reply started') ? ['started'] : [], error: null };
});

const launchRequest = (count: number): CloudLaunchRequest => ({
  runId: 'run1',
  orderId: 'order-0',
  expiresWallMs: 1_900_000_000_000,
  region: 'lab',
  zones: [],
  image: null,
  machineTypes: ['host'],
  count,
  userData: '',
  markets: ['on-demand'],
  address: 'ephemeral',
  meshPort: 4001,
  wallMsMax: 600_000,
});

describe('ssh hosts that cannot run the program', () => {
  it('are rejected by name when too few others remain', async () => {
    expect(await cloud.validate(launchRequest(2))).toMatchObject([
      { code: 'QUILT_SSH_PLATFORM', message: expect.stringContaining('mac is Darwin') },
      { code: 'QUILT_SSH_PLATFORM', message: expect.stringContaining('mainframe is Linux s390x') },
    ]);
  });

  it('are skipped when enough others remain', async () => {
    expect(await cloud.validate(launchRequest(1))).toEqual([]);
    const { instances } = await cloud.launch(launchRequest(1), new AbortController().signal);
    expect(instances.map(({ publicAddress }) => publicAddress)).toEqual(['same']);
  });

  it('are reported by doctor', async () => {
    expect((await cloud.check?.('lab'))?.map(({ isOk }) => isOk)).toEqual([false, false, true]);
  });
});

it('uses hosts of a second architecture if they are needed or requested', async () => {
  const pool = ['aarch64', 'x86_64'].map((name) => ({ ...hosts[0]!, name }));
  const mixed = createSshCloud(new Map([['lab', pool]]), async ({ name }) => ({ lines: [`platform Linux ${name}`], error: null }));
  expect(await mixed.hostArchitectures?.(launchRequest(1))).toEqual([defaultArchitecture()]);
  expect(await mixed.hostArchitectures?.(launchRequest(2))).toEqual(['arm64', 'amd64']);
  expect(await mixed.hostArchitectures?.({ ...launchRequest(1), arch: 'arm64' })).toEqual(['arm64']);
  expect(await mixed.validate({ ...launchRequest(2), arch: 'arm64' })).toMatchObject([{ code: 'QUILT_SSH_PLATFORM' }]);
});

describe('a host of the second architecture', () => {
  const [usual, second] = defaultArchitecture() === 'amd64' ? ['x86_64', 'aarch64'] : ['aarch64', 'x86_64'];
  const poolWith = (state: string) =>
    createSshCloud(new Map([['lab', [state, 'second'].map((name) => ({ ...hosts[0]!, name, host: name }))]]), async ({ name }, script) => {
      if (name === 'unreachable') return { lines: [], error: { code: 'QUILT_SSH_START', message: 'timed out', cause: 'vendor' } };
      const occupants = name === 'busy' ? ['busy other.order-0 1'] : [];
      if (script === inspectionScript({ name, folder: 'x' }))
        return { lines: [`platform Linux ${name === 'second' ? second : usual}`, ...occupants], error: null };
      return { lines: script.includes('reply started') ? [occupants[0] ?? 'started'] : [], error: null };
    });

  it.each(['unreachable', 'busy'])('replaces a host that is %s', async (state) => {
    const pool = poolWith(state);
    expect(await pool.hostArchitectures?.(launchRequest(1))).toHaveLength(2);
    const { instances } = await pool.launch(launchRequest(1), new AbortController().signal);
    expect(instances).toMatchObject([{ publicAddress: 'second' }]);
  });

  it('is used if two requests need it together', async () => {
    const pool = poolWith('free');
    expect(await pool.validate(launchRequest(1), [launchRequest(1)])).toEqual([]);
    expect(await pool.hostArchitectures?.(launchRequest(1))).toHaveLength(2);
  });
});
