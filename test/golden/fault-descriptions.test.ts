// Pins the description of each fault type, in the wording that version 1 of the plan hash covered.

import { expect, it } from 'vitest';
import { loadFaultTypes } from '../../node/runtime/registry/fault-registry.ts';
import { hashedFaultText } from '../support/released-plan-hash.ts';

const types = await loadFaultTypes();

it.each<[string, unknown, string]>([
  ['bandwidth', '2Mbit', '2 Mbit/s to everybody'],
  ['blip', { between: ['a', 'b'] }, 'nothing passes between zone a and zone b'],
  ['clock', { process: 'mixer', by: '+1h' }, 'the clock of mixer is 1h ahead'],
  ['command', 'switch-off', "the host's command switch-off"],
  ['cpu-hog', { cores: 1, load: '50%', within: 'mixer' }, '1 core 50% busy within mixer'],
  ['cpu-hog', { cores: 1, load: '50%', within: 'api' }, '1 core 50% busy within api'],
  ['crash-loop', { process: 'mixer', every: '2s' }, 'mixer crashes every 2s'],
  ['cut', '30%', '30% of the callers lose their connections'],
  ['delay', { by: '100ms', jitter: '20ms' }, '100ms delay with 20ms jitter to everybody'],
  ['delay', { by: '100ms', jitter: '20ms', ssh: 'cut' }, '100ms delay with 20ms jitter to everybody (ssh too)'],
  ['dependency', 'zookeeper', 'zookeeper (TCP 2181, 2281) does not answer'],
  ['descriptors', 'mixer', 'mixer can open no more files or connections'],
  ['disk-full', '/srv/recordings', 'the disk of /srv/recordings is full'],
  ['disk-full', { path: '/data', leave: '50MB' }, 'the disk of /data is full but for 50 MB'],
  ['dns', 'silent', 'DNS does not answer'],
  ['dns', { mode: 'refusing' }, 'DNS refuses'],
  ['flap', { down: '2s', up: '3s' }, '2s down and 3s up in turns, to and from everybody'],
  ['flap', { down: '2s', up: '3s', ssh: 'cut' }, '2s down and 3s up in turns, to and from everybody (ssh too)'],
  ['impairment', { percentage: '20%', loss: '5%', delay: '80ms' }, 'the network of 20% of the callers: 5% loss, 80 ms delay each way'],
  [
    'impairment',
    { percentage: '20%', loss: '5%', delay: '80ms', reorder: '1%', duplicate: '2%' },
    'the network of 20% of the callers: 5% loss, 80 ms delay, 1% out of order, 2% twice each way',
  ],
  ['kill', 'mixer', 'mixer is killed'],
  ['lose-coordinator', true, 'the coordinator is lost'],
  ['lose-node', true, 'a load node is lost'],
  ['loss', '10%', '10% loss to and from everybody'],
  ['memory-leak', { size: '50MB', within: 'mixer' }, '50 MB of memory leak away within mixer'],
  ['memory-leak', { size: '50MB', within: 'api' }, '50 MB of memory leak away within api'],
  ['memory-leak', { size: '1GB', within: 'api' }, '1 GB of memory leak away within api'],
  ['partition', { from: '192.0.2.0/24' }, 'nothing passes to and from 192.0.2.0/24'],
  ['partition', { from: '192.0.2.0/24', ssh: 'cut' }, 'nothing passes to and from 192.0.2.0/24 (ssh too)'],
  ['pause', 'mixer', 'mixer stands still'],
  ['port', 5060, 'the host refuses on port 5060'],
  ['restart', 'mixer', 'mixer is shut down, and started again'],
  ['slow-disk', { process: 'mixer', path: '/srv/recordings', rate: '1MB' }, 'mixer gets 1 MB a second from the disk of /srv/recordings'],
])('hashes the released description of %s with %j', (name, options, released) => {
  const type = types.get(name);
  expect(hashedFaultText(type?.describe(type.options.parse(options)) ?? '')).toBe(released);
});
