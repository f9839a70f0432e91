// Tests credentials that the AWS SDK reads from files. Renewed credentials are used without a restart, and a profile
// with MFA prompts for its code.

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { cloudType } from '../../../bootstrap/clouds/aws/index.ts';
import { type FakeEc2, KEY_ID, startFakeEc2 } from '../../support/clouds/ec2.ts';
import { componentsOf, hasAwsSdk, LAB_REGION } from '../../support/clouds/ec2-harness.ts';

const filter = { region: LAB_REGION, runId: null };
let fake: FakeEc2;
let folder: string;
const writeCredentials = (text: string): void => writeFileSync(join(folder, 'credentials'), text);
const keyLines = (id: string): string => `aws_access_key_id = ${id}\naws_secret_access_key = not-a-secret\n`;

beforeEach(async () => {
  fake = await startFakeEc2();
  folder = mkdtempSync(join(tmpdir(), 'quilt-login-'));
  // The SDK reads its own environment variables. They are overridden so that it uses neither the developer's
  // credentials nor any other host.
  for (const name of ['AWS_ACCESS_KEY_ID', 'AWS_SECRET_ACCESS_KEY', 'AWS_SESSION_TOKEN']) vi.stubEnv(name, undefined);
  vi.stubEnv('AWS_SHARED_CREDENTIALS_FILE', join(folder, 'credentials'));
  vi.stubEnv('AWS_CONFIG_FILE', join(folder, 'config'));
  vi.stubEnv('AWS_ENDPOINT_URL', fake.url);
  vi.stubEnv('AWS_EC2_METADATA_DISABLED', 'true');
});
afterEach(async () => {
  vi.unstubAllEnvs();
  await fake.close();
  rmSync(folder, { recursive: true });
});

function open(profile: string, prompt?: (question: string) => Promise<string | null>) {
  vi.stubEnv('AWS_PROFILE', profile);
  const components = componentsOf(fake);
  const keyVariables = ['AWS_ACCESS_KEY_ID', 'AWS_SECRET_ACCESS_KEY'];
  const environment = (name: string) =>
    name === 'AWS_PROFILE' ? profile : keyVariables.includes(name) ? undefined : components.environment(name);
  return cloudType.create({ ...components, environment, ...(prompt === undefined ? {} : { prompt }) });
}

describe.skipIf(!hasAwsSdk)('credentials in a file', () => {
  it('are reloaded when EC2 rejects the old ones', async () => {
    writeCredentials(`[renewed]\n${keyLines('AKIDOLD')}`);
    const cloud = await open('renewed');
    if (!cloud.ok) throw new Error(JSON.stringify(cloud.problems));
    expect(await cloud.value.list(filter)).toMatchObject({ ok: false, problems: [{ cause: 'credentials' }] });
    writeCredentials(`[renewed]\n${keyLines(KEY_ID)}`);
    expect(await cloud.value.list(filter)).toEqual({ ok: true, value: [] });
  });

  it('prompt for the MFA code of a profile, and give a hint if there is no terminal', async () => {
    const role = 'role_arn = arn:aws:iam::123456789012:role/load\nsource_profile = me\nmfa_serial = arn:aws:iam::123456789012:mfa/phone\n';
    writeCredentials(`[me]\n${keyLines(KEY_ID)}[second]\n${role}`);
    const prompts: string[] = [];
    const opened = await open('second', async (question) => {
      prompts.push(question);
      return null;
    });
    expect(prompts).toEqual(['MFA code for arn:aws:iam::123456789012:mfa/phone: ']);
    expect(opened).toMatchObject({ ok: false, problems: [{ cause: 'credentials', hint: expect.stringContaining('in a terminal') }] });
  });
});
