// Tests how the GCE provider obtains access tokens from every kind of credential file that Google's tools write, using
// the mock's endpoints. No message may reveal the content of a credential file.

import { copyFileSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { cloudType } from '../../../../../bootstrap/clouds/gce/index.ts';
import { type FakeGoogle, startFakeGoogle } from '../../../../support/clouds/gce.ts';
import { filter, gceLaunchRequest, listGce as list, neverAborted, openGce, region } from '../../../../support/clouds/gce-harness.ts';
import { type LoginName, PROJECT } from '../../../../support/clouds/google-token-endpoints.ts';

let google: FakeGoogle;
const open = () => openGce(google);
const launch = async (changes = {}) => (await open()).launch(gceLaunchRequest(changes), neverAborted);

beforeEach(async () => {
  google = await startFakeGoogle();
});
afterEach(async () => {
  await google.close();
  expect(google.violations).toEqual([]);
});

describe('credentials', () => {
  it('are a signed assertion, exchanged once for many calls', async () => {
    await launch({ count: 5 });
    expect(google.tokensIssued).toBe(1);
  });

  it.each<LoginName>([
    'person',
    'service account as a service account',
    'person as a service account',
    'workload',
    'workload as a service account',
  ])('can be those of a %s', async (name) => {
    google.login(name);
    // These credentials do not name a project.
    if (name === 'workload') google.environment.GOOGLE_CLOUD_PROJECT = PROJECT;
    const cloud = await open();
    await list(cloud);
    const { tokensIssued } = google;
    expect(tokensIssued).toBe(name.includes('as a') ? 2 : 1);
    await list(cloud);
    expect(google.tokensIssued).toBe(tokensIssued);
    google.revokeTokens();
    expect((await cloud.launch(gceLaunchRequest(), neverAborted)).instances.length).toBe(3);
  });

  it('are found in the application default credentials of gcloud, which name the project', async () => {
    const path = google.login('person');
    google.environment.GOOGLE_APPLICATION_CREDENTIALS = undefined;
    google.environment.HOME = dirname(path);
    const folder = join(dirname(path), '.config', 'gcloud');
    mkdirSync(folder, { recursive: true });
    copyFileSync(path, join(folder, 'application_default_credentials.json'));
    expect((await launch()).instances.length).toBe(3);
  });

  it('are taken from the metadata server if there is no key file', async () => {
    google.environment.GOOGLE_APPLICATION_CREDENTIALS = undefined;
    google.environment.GCE_METADATA_HOST = new URL(google.url).host;
    expect((await launch()).instances.length).toBe(3);
  });

  it('are read again after the login has expired', async () => {
    const path = google.login('person');
    const renewed = readFileSync(path, 'utf8');
    writeFileSync(path, renewed.replace('refresh-of-mine', 'expired'));
    const cloud = await open();
    expect(await cloud.list(filter)).toMatchObject({ problems: [{ code: 'QUILT_GCE_CREDENTIALS' }] });
    writeFileSync(path, renewed);
    expect(await cloud.list(filter)).toMatchObject({ ok: true });
  });

  it('are renewed before they expire', async () => {
    const cloud = await open();
    await list(cloud);
    google.project.advance(3_500_000);
    await list(cloud);
    google.project.advance(50_000);
    await list(cloud);
    expect(google.tokensIssued).toBe(2);
  });

  it('are renewed once when Google revokes them', async () => {
    const cloud = await open();
    await list(cloud);
    google.revokeTokens();
    await list(cloud);
    expect(google.tokensIssued).toBe(2);
    google.failNext(2, 401, 'authError');
    expect(await cloud.list(filter)).toMatchObject({ ok: false, problems: [{ code: 'QUILT_GCE_CREDENTIALS' }] });
  });

  it.each<LoginName | 'metadata server'>(['person as a service account', 'metadata server'])(
    'are requested again after a transient failure: %s',
    async (name) => {
      if (name !== 'metadata server') google.login(name);
      else Object.assign(google.environment, { GOOGLE_APPLICATION_CREDENTIALS: undefined, GCE_METADATA_HOST: new URL(google.url).host });
      const cloud = await open();
      google.environment.GCE_METADATA_HOST = undefined;
      google.failTokens(2);
      expect((await cloud.launch(gceLaunchRequest(), neverAborted)).instances.length).toBe(3);
    },
  );

  it('that stay unavailable cause an error with a network hint', async () => {
    google.login('person as a service account');
    google.failTokens(1_000);
    const listed = await (await open()).list(filter);
    expect(listed).toMatchObject({ ok: false, problems: [{ code: 'QUILT_GCE_UNREACHABLE', hint: expect.stringContaining('network') }] });
    expect(google.sleptMs.length).toBe(5);
  });

  it('that are rejected cause an error with a clock hint', async () => {
    google.refuseTokens('invalid_grant');
    const { instances, errors } = await launch();
    expect(instances).toEqual([]);
    expect(errors).toMatchObject([{ code: 'QUILT_GCE_CREDENTIALS', cause: 'credentials', hint: expect.stringContaining('clock') }]);
    expect((await (await open()).check(region))[0]).toMatchObject({ isOk: false, remedy: expect.stringContaining('clock') });
  });

  it('are rejected if the local clock is an hour off', async () => {
    const cloud = await open();
    vi.setSystemTime(google.project.nowMs - 3_600_000);
    expect(await cloud.list(filter)).toMatchObject({ ok: false, problems: [{ message: expect.stringContaining('invalid_grant') }] });
  });

  it.each([
    ['that does not exist', (path: string) => `${path}.not`, null],
    ['that is not JSON', (path: string) => path, () => '{ private_key: secret-of-mine'],
    ['of another type', (path: string) => path, (text: string) => text.replace('service_account', 'bank_account')],
    ['with a missing field', (path: string) => path, (text: string) => text.replace('client_email', 'client_mail')],
    ['with a broken key', (path: string) => path, (text: string) => text.replace(/BEGIN PRIVATE KEY.{40}/, 'BEGIN PRIVATE KEY')],
    ['that would send its assertion in the clear', (path: string) => path, (text: string) => text.replace('127.0.0.1', 'oauth.example')],
  ])('a key file %s is rejected without revealing its content', async (_title, pathOf, change) => {
    const path = google.environment.GOOGLE_APPLICATION_CREDENTIALS as string;
    google.environment.GOOGLE_APPLICATION_CREDENTIALS = pathOf(path);
    if (change !== null) writeFileSync(path, change(readFileSync(path, 'utf8')));
    const opened = await cloudType.create(google.components);
    expect(opened).toMatchObject({ ok: false, problems: [{ code: 'QUILT_GCE_CREDENTIALS' }] });
    expect(JSON.stringify(opened)).not.toMatch(/secret-of-mine|PRIVATE KEY/);
  });

  it('that have expired cause an error that explains how to log in again', async () => {
    google.login('person');
    google.refuseTokens('invalid_grant');
    expect(await (await open()).list(filter)).toMatchObject({
      problems: [
        { message: expect.stringContaining('invalid_grant'), hint: expect.stringContaining('gcloud auth application-default login') },
      ],
    });
  });

  it('that are missing cause an error with a hint', async () => {
    google.environment.GOOGLE_APPLICATION_CREDENTIALS = undefined;
    google.environment.GCE_METADATA_HOST = '127.0.0.1:1';
    expect(await cloudType.create(google.components)).toMatchObject({
      ok: false,
      problems: [{ hint: expect.stringContaining('key file') }],
    });
  });

  it.each([
    ['QUILT_GCE_PROJECT', 'No Project'],
    ['QUILT_GCE_ENDPOINT', 'file:///etc'],
    ['QUILT_GCE_SERVICE_ACCOUNT', 'load'],
  ])('rejects an invalid %s', async (name, value) => {
    google.environment[name] = value;
    expect(await cloudType.create(google.components)).toMatchObject({ ok: false, problems: [{ code: 'QUILT_GCE_SETTINGS' }] });
  });
});
