// Validation against Google's API schema. Deliberate mistakes in a message, a route, a parameter and a request to the
// mock show that the validation detects them.

import { describe, expect, it } from 'vitest';
import { startFakeGoogle } from '../../support/clouds/gce.ts';
import { filter, openGce } from '../../support/clouds/gce-harness.ts';
import { messageViolations, queryViolations, routeOf } from '../../support/clouds/gce-schema.ts';

describe("Google's API schema", () => {
  const valid = { name: 'x', disks: [{ boot: true }], scheduling: { provisioningModel: 'SPOT', maxRunDuration: { seconds: '60' } } };
  it('accepts a valid instance', () => {
    expect(messageViolations('Instance', valid)).toEqual([]);
  });

  it.each([
    ['an unknown field', { ...valid, machineTyp: 'x' }],
    ['an unknown nested field', { ...valid, scheduling: { maxRunDurationS: 60 } }],
    ['an unknown enum value', { ...valid, scheduling: { provisioningModel: 'spot' } }],
    ['an object instead of an array', { ...valid, disks: { boot: true } }],
    ['a number instead of a 64-bit integer string', { ...valid, scheduling: { maxRunDuration: { seconds: 60 } } }],
    ['a number in labels', { ...valid, labels: { a: 1 } }],
    ['a field named like an Object.prototype member', { ...valid, toString: 'x' }],
    ['a value that is not an object', null],
  ])('detects %s', (_title, value) => {
    expect(messageViolations('Instance', value)).not.toEqual([]);
  });

  it('resolves routes and validates their parameters', () => {
    const path = '/compute/v1/projects/p/zones/z/instances';
    const method = routeOf('POST', path)?.method;
    expect(method?.name).toBe('Instances.Insert');
    if (method !== undefined) {
      expect(queryViolations(method, new URLSearchParams({ requestId: 'x' }))).toEqual([]);
      expect(queryViolations(method, new URLSearchParams({ requestID: 'x' }))).toEqual(["Instances.Insert has no parameter 'requestID'"]);
    }
    expect(routeOf('PUT', path)).toBeNull();
    expect(routeOf('GET', '/compute/v1/projects/p/global/images/family/f')?.method.name).toBe('Images.GetFromFamily');
  });

  it('validates every request, and rejects and records an invalid one', async () => {
    const google = await startFakeGoogle();
    try {
      const metadata = `${google.url}/computeMetadata/v1/instance/service-accounts/default/token`;
      const token = (await (await fetch(metadata, { headers: { 'Metadata-Flavor': 'Google' } })).json()) as { access_token: string };
      const url = `${google.url}/compute/v1/projects/lab-123456/zones/us-central1-a/instances?requestId=x`;
      const headers = { authorization: `Bearer ${token.access_token}` };
      const response = await fetch(url, { method: 'POST', headers, body: JSON.stringify({ name: 'x', netwrok: 1 }) });
      expect(response.status).toBe(400);
      expect(google.violations).toEqual(["Instance has no field 'netwrok'"]);
    } finally {
      await google.close();
    }
  });

  it('validates every response too', async () => {
    const google = await startFakeGoogle();
    try {
      const cloud = await openGce(google);
      google.project.firewalls.set('quilt-run1-us-central1', { name: 'quilt-run1-us-central1', ports: 1 });
      await cloud.terminate(filter, []);
      expect(google.violations).toEqual(["answer: Firewall has no field 'ports'"]);
    } finally {
      await google.close();
    }
  });
});
