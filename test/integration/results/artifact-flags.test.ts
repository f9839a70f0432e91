// Tests the bucket flags that a launch passes to its instances. They must include the effective region and endpoint,
// wherever those are configured locally, because an instance has neither this environment nor these profiles.

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, expect, it, vi } from 'vitest';
import { type ArtifactFlags, artifactArgs, resolveArtifactFlags } from '../../../node/app/options/artifact-store.ts';

const folder = mkdtempSync(join(tmpdir(), 'quilt-words-'));
const config = join(folder, 'config');
writeFileSync(config, '[default]\nregion = eu-west-1\n[profile load]\nregion = eu-west-3\n');
afterAll(() => rmSync(folder, { recursive: true }));
afterEach(() => vi.unstubAllEnvs());

const flagsText = async (flags: Partial<ArtifactFlags>, environment: Readonly<Record<string, string>>): Promise<string> => {
  const clean = { AWS_REGION: undefined, AWS_DEFAULT_REGION: undefined, AWS_PROFILE: undefined, AWS_ENDPOINT_URL: undefined };
  const files = { AWS_CONFIG_FILE: join(folder, 'none'), AWS_SHARED_CREDENTIALS_FILE: join(folder, 'none') };
  for (const [name, value] of Object.entries({ ...clean, ...files, ...environment })) vi.stubEnv(name, value);
  return artifactArgs(await resolveArtifactFlags({ artifactsEvery: 1000, ...flags })).join(' ');
};
const bucket = { artifacts: 's3://bucket/runs' };
const commonFlags = '--artifacts s3://bucket/runs --artifacts-every 1000ms';

it.each<[string, Partial<ArtifactFlags>, Record<string, string>, string]>([
  [
    'a flag',
    { ...bucket, artifactsRegion: 'us-west-2' },
    { AWS_DEFAULT_REGION: 'eu-west-2' },
    `${commonFlags} --artifacts-region us-west-2`,
  ],
  ['the environment', bucket, { AWS_DEFAULT_REGION: 'eu-west-2' }, `${commonFlags} --artifacts-region eu-west-2`],
  ['a profile', bucket, { AWS_PROFILE: 'load', AWS_CONFIG_FILE: config }, `${commonFlags} --artifacts-region eu-west-3`],
  ['the defaults', bucket, {}, `${commonFlags} --artifacts-region us-east-1`],
  [
    'an endpoint for all services',
    bucket,
    { AWS_ENDPOINT_URL: 'http://s3.example.org' },
    `${commonFlags} --artifacts-endpoint http://s3.example.org --artifacts-region us-east-1`,
  ],
  [
    'a folder, which has no region',
    { artifacts: 'dir:/evidence' },
    { AWS_DEFAULT_REGION: 'x' },
    '--artifacts dir:/evidence --artifacts-every 1000ms',
  ],
])('takes the settings from %s', async (_title, flags, environment, expected) => {
  expect(await flagsText(flags, environment)).toBe(expected);
});
