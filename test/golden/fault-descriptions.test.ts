// Pins the description of each fault type, which plans and reports show.

import { expect, it } from 'vitest';
import { loadFaultTypes } from '../../node/runtime/registry/fault-registry.ts';

const types = await loadFaultTypes();

it.each<[string, unknown, string]>([
  ['bandwidth', '2Mbit', '2 Mbit/s to everybody'],
  ['blip', { between: ['a', 'b'] }, 'all traffic is dropped between zone a and zone b'],
  ['clock', { process: 'mixer', by: '+1h' }, 'the clock of mixer is 1h ahead'],
  ['command', 'switch-off', "the host's command switch-off"],
  ['cpu-hog', { cores: 1, load: '50%', within: 'mixer' }, '1 core 50% busy within mixer'],
  ['cpu-hog', { cores: 1, load: '50%', within: 'api' }, '1 core 50% busy within api'],
  ['crash-loop', { process: 'mixer', every: '2s' }, 'mixer crashes every 2s'],
  ['cut', '30%', '30% of the callers lose their connections'],
  ['delay', { by: '100ms', jitter: '20ms' }, '100ms delay with 20ms jitter to everybody'],
  ['delay', { by: '100ms', jitter: '20ms', ssh: 'cut' }, '100ms delay with 20ms jitter to everybody (including ssh)'],
  ['dependency', 'zookeeper', 'zookeeper (TCP 2181, 2281) does not respond'],
  ['descriptors', 'mixer', 'mixer can open no more files or connections'],
  ['disk-full', '/srv/recordings', 'the disk of /srv/recordings is full'],
  ['disk-full', { path: '/data', leave: '50MB' }, 'the disk of /data is full except for 50 MB'],
  ['dns', 'silent', 'DNS does not respond'],
  ['dns', { mode: 'refusing' }, 'DNS refuses'],
  ['flap', { down: '2s', up: '3s' }, 'alternately 2s down and 3s up, to and from everybody'],
  ['flap', { down: '2s', up: '3s', ssh: 'cut' }, 'alternately 2s down and 3s up, to and from everybody (including ssh)'],
  ['impairment', { percentage: '20%', loss: '5%', delay: '80ms' }, 'the network of 20% of the callers: 5% loss, 80 ms delay each way'],
  [
    'impairment',
    { percentage: '20%', loss: '5%', delay: '80ms', reorder: '1%', duplicate: '2%' },
    'the network of 20% of the callers: 5% loss, 80 ms delay, 1% reordered, 2% duplicated each way',
  ],
  ['kill', 'mixer', 'mixer is killed'],
  ['lose-coordinator', true, 'the coordinator is lost'],
  ['lose-node', true, 'a load node is lost'],
  ['loss', '10%', '10% loss to and from everybody'],
  ['memory-leak', { size: '50MB', within: 'mixer' }, 'a memory leak of 50 MB within mixer'],
  ['memory-leak', { size: '50MB', within: 'api' }, 'a memory leak of 50 MB within api'],
  ['memory-leak', { size: '1GB', within: 'api' }, 'a memory leak of 1 GB within api'],
  ['partition', { from: '192.0.2.0/24' }, 'all traffic is dropped to and from 192.0.2.0/24'],
  ['partition', { from: '192.0.2.0/24', ssh: 'cut' }, 'all traffic is dropped to and from 192.0.2.0/24 (including ssh)'],
  ['pause', 'mixer', 'mixer is paused'],
  ['port', 5060, 'the host refuses on port 5060'],
  ['restart', 'mixer', 'mixer is shut down and restarted'],
  [
    'slow-disk',
    { process: 'mixer', path: '/srv/recordings', rate: '1MB' },
    'mixer is limited to 1 MB per second on the disk of /srv/recordings',
  ],
])('describes %s with %j', (name, options, description) => {
  const type = types.get(name);
  expect(type?.describe(type.options.parse(options))).toBe(description);
});
