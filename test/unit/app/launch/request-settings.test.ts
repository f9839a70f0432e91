// Tests the settings that follow the count of an `--on` value, from their text to the provider's request.

import { expect, it } from 'vitest';
import { type LaunchRequest, parseLaunchRequest } from '../../../../bootstrap/launch-request.ts';
import { formatOnFlags } from '../../../../node/app/launch/instance-mix.ts';
import { toCloudLaunchRequest } from '../../../../node/app/launch/requests.ts';
import { formatOnArgument, parsePlacementRow } from '../../../../node/console/page/src/catapult/placements.ts';

function parse(text: string): LaunchRequest {
  const parsed = parseLaunchRequest(text);
  if (!parsed.ok) throw new Error(JSON.stringify(parsed.problems));
  return parsed.value;
}

it.each([
  ['aws:r:a,b=2', { image: 'shared', address: 'reserved' }],
  ['aws:r/x,y:a,b=2@spot+,address=none,image=resolve:ssm:/a', { count: 2, address: 'none', image: 'resolve:ssm:/a' }],
  ['aws:r:t=1,firewall=sg-1,firewall=sg-2,label=Owner=a=b@c', { firewalls: ['sg-1', 'sg-2'], labels: { Owner: 'a=b@c' } }],
  ['gce:r:t=1,allow-from=10.0.0.0/8,allow-from=192.0.2.1', { allowFrom: ['10.0.0.0/8', '192.0.2.1/32'] }],
  ['gce:r:t=1,secure-boot,network-tag=load', { hasSecureBoot: true, networkTags: ['load'] }],
  ['aws:r:t=2,address=192.0.2.1,address=192.0.2.2', { address: 'reserved', existingAddresses: ['192.0.2.1', '192.0.2.2'] }],
  ['gce:r:t=1,address=192.0.2.1,address=192.0.2.2', { existingAddresses: ['192.0.2.1'] }],
  ['gce:r:t=1,secure-boot=false', { hasSecureBoot: false }],
  ['k8s:a:b/load=3,arch=arm64,image=host:5000/a@sha256:1', { region: 'a:b/load', arch: 'arm64', image: 'host:5000/a@sha256:1' }],
  ['ssh:lab1,lab2,arch=x64', { count: 2, arch: 'amd64' }],
])('passes %s to the provider, and prints it so that it parses again', (text, expected) => {
  const request = parse(text);
  const flags = { meshPort: 4001, image: 'shared', reserveAddresses: true };
  expect(toCloudLaunchRequest(request, 0, { runId: 'r1', userData: '', lifeMs: 1, flags })).toMatchObject(expected);
  expect(parse(formatOnFlags([request]).replace('--on ', ''))).toEqual(request);
});

it.each([
  ['aws:r:t=1,adress=none', 'did you mean address?'],
  ['aws:r:t=1,', "no setting ''"],
  ['aws:r:t=1,allow-from=10.0.0.0/8,192.168.0.0/16', 'lacks the name of its setting'],
  ['aws:r:t=1,secure-boot', "aws has no setting 'secure-boot'"],
  ['aws:r:t=1,address=private', 'use address=none'],
  ['aws:r:t=1,address=192.0.2.256', 'address=IP for each'],
  ['aws:r:t=1,address=none,address=192.0.2.1', 'address=IP for each'],
  ['aws:r:t=1,address=192.0.2.1,address=none', 'set twice'],
  ['aws:r:t=2,address=192.0.2.1,192.0.2.2', 'address=A,address=B'],
  ['aws:r:t=2,address=192.0.2.1,address=192.0.2.1', '2 instances need 2 different addresses, but it names only 1'],
  ['k8s=1,address=192.0.2.1', "k8s has no setting 'address'"],
  ['aws:r:t=1,image=a,image=b', 'set twice'],
  ['aws:r:t=1,label=a=b@spot', 'must directly follow the count'],
  ['aws:r:t=1,firewall=default', 'the ID of a security group'],
  ['aws:r:t=1,firewall=sg-1,allow-from=10.0.0.0/8', 'never changed'],
  ['aws:r:t=1,allow-from=10.0.0.0/33', 'IPv4 address or range'],
  ['aws:r:t=1,label=quilt-run=other', 'must not begin with quilt-'],
  ['gce:r:t=1,label=Team=qa', 'lowercase'],
  ['k8s=1,arch=riscv', 'arch=arm64'],
])('rejects %s', (text, message) => {
  expect(() => parse(text)).toThrow(message);
});

it.each(['aws:r:t=2@spot,address=none,label=a=b@c', 'ssh:lab1,lab2,arch=arm64'])(
  "keeps the settings of %s in the console's form",
  (text) => {
    expect(formatOnArgument(parsePlacementRow(text))).toBe(text);
  },
);
