// Faults on the guest's network and disk and on Debian's own systemd units, from an agent under systemd.

import assert from 'node:assert/strict';
import { GUEST, OPERATOR } from '../addresses.ts';
import { cpuThrottled, delayed, diskFilled, expectEffect, memoryUsed, scriptOutput, service, slowWrites, unitState } from '../effects.ts';
import type { Case, Group } from '../lab.ts';
import { expectNoLeftovers } from '../leftovers.ts';
import { downloadRateBps, expectSoon } from '../probes.ts';
import { duringFault, type Effect, endEnrollment, enroll, faultCase, PASSING_CODES, requestFault, startRun } from '../swarm.ts';

export const UNITS = { web: { unit: 'nginx.service' }, store: { unit: 'redis-server.service' }, writer: { unit: 'writer.service' } };
export const WRITER_CGROUP = '/sys/fs/cgroup/system.slice/writer.service';
export const SLOW_DISK = 'slow-disk: { process: writer, path: /srv/data, rate: 500kB }';

const WEB_CGROUP = '/sys/fs/cgroup/system.slice/nginx.service';
const CPU_HOG = 'cpu-hog: { cores: 1, within: web }';

const restartDuring = (name: string, fault: string, unit: string, cgroupEffect: Effect): Case => ({
  name,
  async run(lab) {
    const output = await duringFault(lab, fault, async () => {
      await expectEffect(lab, cgroupEffect, 'broken');
      await lab.guest(`systemctl restart ${unit}`);
      await expectEffect(lab, cgroupEffect, 'healthy');
    });
    assert.match(output, /stopped/);
  },
});

const kill: Case = {
  name: 'kill',
  async run(lab) {
    const restarts = (): Promise<string> => lab.guest('systemctl show --value -p NRestarts redis-server');
    const before = Number(await restarts());
    await (await requestFault(lab, 'kill: store')).exits(0);
    await expectSoon("systemd's restart count", restarts, String(before + 1));
    await expectEffect(lab, service(6379, 'refusing'), 'healthy');
  },
};

const outOfMemory: Case = {
  name: 'out-of-memory',
  async run(lab) {
    const kills = (): Promise<string> => lab.guest("sed -n 's/^oom_kill //p' /proc/vmstat");
    const before = Number(await kills());
    await duringFault(lab, 'memory-leak: { size: 200MB, over: 2s, within: web }', () => expectSoon('oom_kill', kills, { min: before + 1 }));
    assert.equal(await unitState('nginx').observe(lab), 'active');
    await expectEffect(lab, service(80, 'refusing'), 'healthy');
  },
};

/** A scheduled fault fails the run unless it hits. This write outlasts the fault, so no request completes under the limit. */
const scheduled: Case = {
  name: 'scheduled',
  async run(lab) {
    const run = await startRun(lab, '70s', {
      faults: {
        stalled: { at: '10s', for: '20s', 'slow-disk': { process: 'writer', path: '/srv/data', rate: '10kB' } },
        deploy: { at: '40s', for: '8s', restart: 'web' },
      },
      thresholds: { 'process_restarts{process:web}': 'count==1' },
    });
    await expectSoon('io.max', () => lab.guest(`cat ${WRITER_CGROUP}/io.max`), /wbps=10000 /);
    const write = `echo $$ >${WRITER_CGROUP}/cgroup.procs; dd if=/dev/zero of=/srv/data/stalled bs=1M count=2 conv=fsync; rm /srv/data/stalled`;
    assert.equal(await lab.guest(`${write}; cat ${WRITER_CGROUP}/io.max`), '', 'the write should have ended only after the fault');
    await expectEffect(lab, service(80, 'refusing'), 'broken');
    await run.exits(...PASSING_CODES);
  },
};

/** Connects the guest to a namespace by a bond (10.78.1), a VLAN on it (10.78.2), and a GRE tunnel through that (10.78.3). */
const STACK_SCRIPT = `ip netns add peer
ip link add wire type veth peer name wire netns peer
stack() {
  echo "link add trunk up type bond
    link set wire master trunk
    link add link trunk name tagged up type vlan id 7
    link add overlay up type gre local 10.78.2.$1 remote 10.78.2.$2
    address add 10.78.1.$1/24 dev trunk
    address add 10.78.2.$1/24 dev tagged
    address add 10.78.3.$1/24 dev overlay"
}
stack 1 2 | ip -batch -
stack 2 1 | ip -netns peer -batch -`;

/** A packet that passes several interfaces must be delayed only once. */
const stackedInterfaces: Case = {
  name: 'stacked-interfaces',
  async run(lab) {
    const connectSeconds = 'ip netns exec peer curl --silent --max-time 10 --output /dev/null --write-out %{time_connect}';
    const effects = [1, 2, 3].map((layer) => scriptOutput(`${connectSeconds} 10.78.${layer}.1`, { max: 0.05 }, { min: 0.195, max: 0.3 }));
    try {
      await lab.guest(STACK_SCRIPT);
      await faultCase('', 'delay: 200ms', ...effects).run(lab);
      await expectNoLeftovers(lab);
    } finally {
      await lab.guest('ip netns delete peer; ip link delete trunk; ip link delete overlay');
    }
  },
};

export const hostGroup: Group = {
  name: 'host',
  async setUp(lab) {
    await lab.guest('systemctl start writer nginx redis-server; truncate --size 500k /var/www/html/large');
    await enroll(lab, UNITS);
  },
  tearDown: endEnrollment,
  cases: [
    faultCase('delay', 'delay: 200ms', delayed(80), scriptOutput('tc qdisc show dev eth0', /^qdisc fq_codel/, /netem/)),
    stackedInterfaces,
    faultCase('bandwidth', 'bandwidth: { rate: 2Mbit, ports: 80 }', {
      observe: () => downloadRateBps(`http://${GUEST}/large`),
      healthy: { min: 10e6 },
      broken: { min: 1.4e6, max: 2.2e6 },
    }),
    faultCase('partition', `partition: { from: ${OPERATOR} }`, service(80, 'unreachable'), service(22, 'responding')),
    faultCase('dependency', 'dependency: redis', service(6379, 'unreachable'), service(80, 'responding')),
    faultCase('pause', 'pause: web', service(80, 'silent')),
    faultCase('restart', 'restart: web', service(80, 'refusing'), unitState('nginx')),
    kill,
    faultCase('disk-full', 'disk-full: /srv/data', diskFilled('/srv/data')),
    faultCase('slow-disk', SLOW_DISK, slowWrites(WRITER_CGROUP)),
    faultCase('cpu-hog', CPU_HOG, cpuThrottled(WEB_CGROUP)),
    faultCase('memory-leak', 'memory-leak: { size: 50MB, over: 2s, within: web }', memoryUsed(WEB_CGROUP)),
    restartDuring('service-restarts-on-slow-disk', SLOW_DISK, 'writer', slowWrites(WRITER_CGROUP)),
    restartDuring('service-restarts-beside-cpu-hog', CPU_HOG, 'nginx', cpuThrottled(WEB_CGROUP)),
    outOfMemory,
    scheduled,
  ],
};
