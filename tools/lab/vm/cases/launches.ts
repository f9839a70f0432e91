// Load from the guest: launched over SSH without root, launched as pods, and run in our image under Docker. The target
// counts the requests itself, and sees where they come from.

import assert from 'node:assert/strict';
import { parse } from 'yaml';
import { GUEST, OPERATOR, REGISTRY } from '../addresses.ts';
import { startCluster, stopCluster } from '../cluster.ts';
import type { Command } from '../commands.ts';
import type { Case, Group, Lab } from '../lab.ts';
import { expectSoon } from '../probes.ts';
import { PASSING_CODES, PATIENT_FLAGS, received, scenarioOf } from '../swarm.ts';
import { STOP_DOCKER } from './docker.ts';

const SCENARIO = scenarioOf('20s');
const IMAGE = `${REGISTRY}/quilt-swarm`;
const SSH_FLAGS = ['--on', 'ssh:lab:host=1', '--host', OPERATOR];
const LAUNCH_FAILED = 113;

const launch = (lab: Lab, ...flags: string[]): Command =>
  lab.operator('launch', lab.write('launch.yaml', SCENARIO), '--yes', ...PATIENT_FLAGS, ...flags);

/** Returns the summary of a command that has just been started. */
async function expectLoad(command: Command, addressPrefix: string): Promise<string> {
  received.count = 0;
  const summary = await command.exits(...PASSING_CODES);
  assert(received.count > 0, 'the target received no request');
  assert(received.lastAddress.startsWith(addressPrefix), `the load came from ${received.lastAddress}`);
  assert.equal(Number(/http_reqs\D+(\d+)/.exec(summary)?.[1]), received.count);
  return summary;
}

const sshLaunch: Case = {
  name: 'launch',
  async run(lab) {
    await lab.setGuestClock(7);
    await expectLoad(launch(lab, ...SSH_FLAGS), GUEST);
  },
};

const wrongClock: Case = {
  name: 'wrong-clock',
  async run(lab) {
    await lab.setGuestClock(30);
    const command = launch(lab, ...SSH_FLAGS, '--min-nodes', '1');
    await command.exits(LAUNCH_FAILED);
    assert.match(command.output(), /from the boot log.*clock/s);
  },
};

export const sshGroup: Group = {
  name: 'ssh',
  async setUp(lab) {
    lab.environment.QUILT_SSH_HOSTS = lab.write('ssh-hosts.yaml', { lab: [{ host: GUEST, user: 'load', cores: 1 }] });
  },
  tearDown: (lab) => lab.setGuestClock(0),
  cases: [sshLaunch, wrongClock],
};

const podLaunch: Case = {
  name: 'launch',
  async run(lab) {
    const plane = await startCluster(lab);
    await plane.createNamespace('load');
    await lab.kubectl('label namespace load pod-security.kubernetes.io/enforce=restricted');
    const { rules } = parse(await lab.operator('doctor', '--cloud', 'k8s', '--permissions').exits(0));
    lab.environment.KUBECONFIG = await plane.createUser('load', 'operator', rules);
    const startMs = performance.now();
    const command = launch(lab, '--on', 'k8s:lab/load:c1m1=1', '--image', IMAGE, '--join-within', '10m');
    lab.environment.KUBECONFIG = plane.kubeconfig;
    const summary = await expectLoad(command, '10.77.1.');
    // The two kernels have different uptimes, which must not shift the committee's first events.
    const formingS = Number(/-([\d.]+) s +forming/.exec(summary)?.[1]);
    assert(formingS * 1000 < performance.now() - startMs, `the swarm cannot have formed ${formingS} s before the load`);
    await expectSoon("the namespace's list of objects", () => lab.kubectl('get jobs,pods,secrets --namespace=load --output=name'), '');
  },
};

export const kubernetesGroup: Group = { name: 'kubernetes', needsImage: true, tearDown: stopCluster, cases: [podLaunch] };

const imageRun: Case = {
  name: 'run',
  async run(lab) {
    const script = `cat >/tmp/first.yaml
      docker run --rm --init --network host --cap-drop all --cpus 1.5 --memory 1g --volume /tmp/first.yaml:/first.yaml \\
        ${IMAGE} run /first.yaml ${PATIENT_FLAGS.join(' ')}`;
    await expectLoad(lab.startInGuest(script, JSON.stringify(SCENARIO)), GUEST);
  },
};

export const imageGroup: Group = {
  name: 'image',
  needsImage: true,
  setUp: (lab) => lab.guest(`systemctl start docker; docker pull --quiet ${IMAGE}`),
  tearDown: (lab) => lab.guest(STOP_DOCKER),
  cases: [imageRun],
};
