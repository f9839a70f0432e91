// Faults on a Docker container with resource limits, a restart policy and a published port.

import assert from 'node:assert/strict';
import { REGISTRY } from '../addresses.ts';
import { cpuThrottled, delayed, expectEffect, memoryUsed, scriptOutput, service, slowWrites, unaffected } from '../effects.ts';
import type { Case, Group } from '../lab.ts';
import { expectSoon } from '../probes.ts';
import { duringFault, type Effect, endEnrollment, enroll, faultCase, requestFault } from '../swarm.ts';

export const STOP_DOCKER = 'systemctl stop docker.socket docker containerd';

const PORT = 8080;
const CGROUP = '$(echo /sys/fs/cgroup/system.slice/docker-*.scope)';

/** Docker's own client takes seconds to start under emulation. */
const inspect = (field: string): string =>
  `curl --silent --unix-socket /run/docker.sock http://localhost/containers/web/json | grep -oP '"${field}":"?\\K[^",]*'`;
const status = (broken: string): Effect => scriptOutput(inspect('Status'), 'running', broken);
const outage = service(PORT, 'refusing');

const kill: Case = {
  name: 'kill',
  async run(lab) {
    const restarts = (): Promise<string> => lab.guest(inspect('RestartCount'));
    const before = Number(await restarts());
    await (await requestFault(lab, 'kill: web')).exits(0);
    await expectSoon("Docker's restart count", restarts, String(before + 1));
    await expectEffect(lab, outage, 'healthy');
  },
};

const crashLoop: Case = {
  name: 'crash-loop',
  async run(lab) {
    const output = await duringFault(lab, 'crash-loop: { process: web, every: 15s, down: 5s }', async () => {
      for (const state of ['broken', 'healthy', 'broken'] as const) await expectEffect(lab, outage, state);
    });
    assert.match(output, /it hit 2 processes/);
    assert.equal(await lab.guest(inspect('Status')), 'running');
    await expectEffect(lab, outage, 'healthy');
  },
};

export const dockerGroup: Group = {
  name: 'docker',
  async setUp(lab) {
    await enroll(lab, { web: { container: { labels: { app: 'web' } } } });
    await lab.guest(`systemctl start docker nginx
      docker rm --force web
      docker run --detach --name web --label app=web --restart unless-stopped --memory 100m --cpus 0.5 --publish ${PORT}:80 ${REGISTRY}/web`);
  },
  tearDown: (lab) => endEnrollment(lab).finally(() => lab.guest(`docker rm --force web; ${STOP_DOCKER}`)),
  cases: [
    faultCase('pause', 'pause: web', service(PORT, 'silent'), status('paused')),
    faultCase('delay', 'delay: { by: 200ms, within: web }', delayed(PORT), unaffected(delayed(80))),
    faultCase('loss', 'loss: { percentage: 100%, within: web }', service(PORT, 'unreachable'), service(80, 'responding')),
    faultCase('published-port', `port: ${PORT}`, outage, service(80, 'responding')),
    faultCase('slow-disk', 'slow-disk: { process: web, path: /srv/data, rate: 500kB }', slowWrites(CGROUP)),
    faultCase('cpu-hog', 'cpu-hog: { cores: 1, within: web }', cpuThrottled(CGROUP)),
    faultCase('memory-leak', 'memory-leak: { size: 50MB, over: 2s, within: web }', memoryUsed(CGROUP)),
    faultCase('restart', 'restart: web', outage, status('exited')),
    kill,
    crashLoop,
  ],
};
