// Tests OpenStack credentials in the formats of its own tools: clouds.yaml, the secure.yaml next to it, and environment
// variables.

import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { openstackSettings } from '../../../../../bootstrap/clouds/openstack/profiles.ts';
import { typeOfKind } from '../../../../support/clouds/openstack-harness.ts';
import { unwrap } from '../../../../support/unwrap.ts';

const CLOUDS = `clouds:
  work:
    region_name: RegionOne
    interface: internal
    auth:
      auth_url: https://keys.example.test:5000/v3/
      username: load
      project_name: tests
      user_domain_name: Users
  robot:
    auth_type: v3applicationcredential
    auth: { auth_url: 'https://keys.example.test:5000', application_credential_id: 4711, application_credential_secret: s3cret }
`;

let folder: string;
beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), 'quilt-clouds-'));
  writeFileSync(join(folder, 'clouds.yaml'), CLOUDS);
  writeFileSync(join(folder, 'secure.yaml'), 'clouds: { work: { auth: { password: secret } } }\n');
});
afterAll(() => rmSync(folder, { recursive: true, force: true }));

const settingsWith = (values: Readonly<Record<string, string>>) =>
  openstackSettings((name) => ({ OS_CLIENT_CONFIG_FILE: join(folder, 'clouds.yaml'), ...values })[name]);

it('reads a login and its secret from two files, regardless of variables left by an openrc', () => {
  const settings = settingsWith({ OS_CLOUD: 'work', OS_USERNAME: 'other-user', OS_PROJECT_DOMAIN_NAME: 'Projects' });
  expect(settings.ok && settings.value('RegionOne')).toMatchObject({
    value: {
      interface: 'internal',
      login: {
        url: 'https://keys.example.test:5000/v3',
        body: {
          auth: {
            identity: { password: { user: { name: 'load', password: 'secret', domain: { name: 'Users' } } } },
            scope: { project: { name: 'tests', domain: { name: 'Projects' } } },
          },
        },
      },
    },
  });
});

it('reads an application credential', () => {
  const settings = settingsWith({ OS_CLOUD: 'robot' });
  expect(settings.ok && settings.value('RegionOne')).toMatchObject({
    value: { login: { canDelegate: false, body: { auth: { identity: { application_credential: { id: '4711', secret: 's3cret' } } } } } },
  });
});

it('lists the available clouds if the name is unknown', () => {
  expect(settingsWith({ OS_CLOUD: 'wrok' })).toMatchObject({ ok: false, problems: [{ hint: 'it has work, robot' }] });
});

it('reads the file again after a rejection, but refuses a login to another project', async () => {
  const projectBySecret = new Map([
    ['first', 'tests'],
    ['foreign', 'other'],
    ['renewed', 'tests'],
  ]);
  await using keystone = createServer(async (request, response) => {
    const id = projectBySecret.get(JSON.parse(await text(request)).auth.identity.application_credential.secret);
    const expiredToken = { expires_at: '1970-01-01T00:00:00Z', project: { id } };
    response.writeHead(id === undefined ? 401 : 201, { 'x-subject-token': 'token' }).end(JSON.stringify({ token: expiredToken }));
  });
  await once(keystone.listen(0, '127.0.0.1'), 'listening');
  const path = join(folder, 'renewed.yaml');
  const auth = { auth_url: `http://127.0.0.1:${(keystone.address() as AddressInfo).port}/v3`, application_credential_id: 'id' };
  const logIn = (secret: string) =>
    writeFileSync(path, JSON.stringify({ clouds: { robot: { auth: { ...auth, application_credential_secret: secret } } } }));
  logIn('first');
  const environment = (name: string) => ({ OS_CLOUD: 'robot', OS_CLIENT_CONFIG_FILE: path })[name];
  const cloud = unwrap(await typeOfKind('v3').create({ environment, wallNowMs: () => 0, sleep: async () => {}, random: () => 0.5 }));
  expect(await cloud.account?.('RegionOne')).toMatchObject({ value: 'tests' });
  projectBySecret.delete('first');
  logIn('foreign');
  expect(await cloud.account?.('RegionOne')).toMatchObject({ problems: [{ code: 'QUILT_OS_CREDENTIALS' }] });
  logIn('renewed');
  expect(await cloud.account?.('RegionOne')).toMatchObject({ value: 'tests' });
});
