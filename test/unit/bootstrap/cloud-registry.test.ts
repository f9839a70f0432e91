// Tests cloud provider lookup by name, using the real folder for discovery and mock modules for export validation.

import { describe, expect, it } from 'vitest';
import { cloudFiles, cloudFilesOf, loadCloudType } from '../../../bootstrap/cloud-registry.ts';

const named = (name: string): { name: string } => ({ name });

describe('the built-in cloud providers', () => {
  it('are discovered from their files', async () => {
    expect(Object.keys(await cloudFiles())).toEqual(expect.arrayContaining(['local', 'ssh', 'openstack', 'rackspace']));
    for (const name of Object.keys(await cloudFiles())) expect(await loadCloudType(name)).toMatchObject({ ok: true, value: { name } });
  });

  it('are suggested for a typo and listed for an unknown name', async () => {
    expect(await loadCloudType('locla')).toMatchObject({
      ok: false,
      problems: [{ code: 'QUILT_CLOUD_UNKNOWN', hint: 'did you mean local?' }],
    });
    expect(await loadCloudType('nimbus-9000')).toMatchObject({ ok: false, problems: [{ hint: expect.stringContaining('ssh') }] });
  });
});

describe('a provider module', () => {
  it('may export several profiles', () => {
    const module = { cloudTypes: [named('openstack'), named('rackspace')] };
    expect(cloudFilesOf([{ file: 'openstack/index.ts', module }])).toEqual({
      openstack: 'openstack/index.ts',
      rackspace: 'openstack/index.ts',
    });
  });

  it('must export a provider named after the file', () => {
    expect(() => cloudFilesOf([{ file: 'gce.ts', module: {} }])).toThrow(/no cloudType named 'gce'/);
    expect(() => cloudFilesOf([{ file: 'gce.ts', module: { cloudType: named('aws') } }])).toThrow(/'gce'/);
  });

  it("must not reuse another module's provider name", () => {
    const modules = [
      { file: 'a.ts', module: { cloudTypes: [named('a'), named('b')] } },
      { file: 'b.ts', module: { cloudType: named('b') } },
    ];
    expect(() => cloudFilesOf(modules)).toThrow(/already in a\.ts/);
  });
});
