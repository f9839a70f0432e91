// Checks the table of OpenStack access rules against the calls that are really made, in one test that exercises every
// operation.

import { expect, it } from 'vitest';
import { accessRules, renderAccessRules } from '../../../../../bootstrap/clouds/openstack/permissions.ts';
import { createOpenStackHarness, openCloudOn, openStackLaunchRequest } from '../../../../support/clouds/openstack-harness.ts';

const neverAborted = new AbortController().signal;

interface Rule {
  readonly service: string;
  readonly method: string;
  readonly path: string;
}

/** Matches as keystonemiddleware does: {name} is one path segment, and `**` is any number of them. */
const allows = ({ service, method, path }: Rule, call: string): boolean => {
  const pattern = path.replace(/\{[^}]*\}|\*\*/g, (token) => (token === '**' ? '.*' : '[^/]+'));
  return new RegExp(`^${method} ${pattern}$`).test(call) && (call.split('/')[1] ?? '') === service;
};

it('allows every call that a restricted credential makes, and no other', async () => {
  const harness = await createOpenStackHarness('v3');
  try {
    // With this kind of login, no credentials are created for instances.
    const environment = {
      OS_AUTH_URL: harness.fake.url,
      OS_APPLICATION_CREDENTIAL_ID: 'cred1',
      OS_APPLICATION_CREDENTIAL_SECRET: 'credsecret',
    };
    const cloud = await openCloudOn(harness.fake, environment);
    const request = openStackLaunchRequest('v3', { address: 'reserved', count: 1 });
    expect(await cloud.validate(request)).toEqual([]);
    await cloud.launch(request, neverAborted);
    for (let polls = 0; polls < 3; polls++) {
      const listed = await cloud.list({ region: harness.region, runId: 'run1' });
      await cloud.terminate({ region: harness.region, runId: 'run1' }, listed.ok ? listed.value.map(({ id }) => id) : []);
      await harness.until(async () => true);
    }
    await cloud.check(harness.region);
    const rules = JSON.parse(renderAccessRules()) as readonly Rule[];
    const calls = harness.fake.log.filter((call) => call !== 'POST /v3/auth/tokens');
    expect(calls.filter((call) => !rules.some((rule) => allows(rule, call)))).toEqual([]);
    // Needed only for requests with zones or an image ID, to find out why an instance had no host, and for an address
    // left without its instance.
    const isUsed = rules.map((rule) => calls.some((call) => allows(rule, call)));
    expect(accessRules.filter((_rule, index) => !isUsed[index]).map(({ method, path }) => `${method} ${path}`)).toEqual([
      'GET /os-availability-zone',
      'PUT /floatingips/{id}',
      'GET /images/{id}',
    ]);
  } finally {
    await harness.close();
  }
});

it.each(['/v2.1', '/compute/v2.1', '/v2.1/0123456789abcdef'])('matches a provider whose compute API is under %s', (path) => {
  const rules = JSON.parse(renderAccessRules()) as readonly Rule[];
  const isAllowed = (call: string): boolean => rules.some((rule) => allows({ ...rule, service: path.split('/')[1] ?? '' }, call));
  expect([`POST ${path}/servers`, `DELETE ${path}/servers/7`, `POST ${path}/servers/7/action`].map(isAllowed)).toEqual([true, true, false]);
});
