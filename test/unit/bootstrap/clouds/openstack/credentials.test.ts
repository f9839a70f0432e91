// Tests OpenStack credentials in the formats of its own tools: clouds.yaml, the secure.yaml next to it, and environment
// variables.

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { openstackSettings } from '../../../../../bootstrap/clouds/openstack/profiles.ts';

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
