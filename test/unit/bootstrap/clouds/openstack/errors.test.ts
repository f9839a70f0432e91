// Tests how errors are classified for a launch: the error format of each OpenStack service, and the fault message of a
// failed instance.

import { describe, expect, it } from 'vitest';
import { causeOfFault, openStackErrorCause, parseOpenStackError } from '../../../../../bootstrap/clouds/openstack/errors.ts';
import { serverBody } from '../../../../../bootstrap/clouds/openstack/server.ts';
import { openStackLaunchRequest } from '../../../../support/clouds/openstack-harness.ts';

describe('an error', () => {
  it.each([
    [401, '{"error":{"code":401,"message":"no","title":"Unauthorized"}}', null, 'credentials'],
    [403, '{"forbidden":{"code":403,"message":"Quota exceeded for instances"}}', null, 'quota'],
    [403, '{"forbidden":{"code":403,"message":"Policy does not allow"}}', null, 'permission'],
    [413, '{"overLimit":{"code":413,"message":"Instance quota exceeded","retryAfter":0}}', null, 'quota'],
    [413, '{"overLimit":{"code":413,"message":"slow down"}}', '12', 'throttled'],
    [429, '<html>', null, 'throttled'],
    [409, '{"NeutronError":{"type":"OverQuota","message":"x"}}', null, 'quota'],
    [409, '{"NeutronError":{"type":"IpAddressGenerationFailure","message":"x"}}', null, 'capacity'],
    [400, '{"badRequest":{"code":400,"message":"The requested availability zone is not available"}}', null, 'not-found'],
    [404, '<html>not here</html>', null, 'not-found'],
    [400, 'null', null, 'invalid'],
    [503, '[]', null, 'vendor'],
  ])('with status %i and body %s is classified', (status, text, retryAfter, cause) => {
    expect(openStackErrorCause(parseOpenStackError(status, text, retryAfter))).toBe(cause);
  });

  it('of an instance is classified by its fault message', () => {
    expect(causeOfFault('No valid host was found. There are not enough hosts available.')).toBe('capacity');
    expect(causeOfFault('Exceeded maximum number of retries. Exhausted all hosts')).toBe('capacity');
    expect(causeOfFault('Maximum number of ports exceeded')).toBe('quota');
    expect(causeOfFault('Image could not be converted')).toBe('vendor');
  });

  it('is thrown for a flavor that was not resolved', () => {
    const resources = { flavors: new Map(), image: { id: 'i', minDiskGb: 1 }, networks: [] };
    expect(() => serverBody(openStackLaunchRequest('v3'), 0, { zone: null, machineType: 'x' }, resources, null)).toThrow(
      /was not resolved/,
    );
  });
});
