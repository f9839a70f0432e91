// The operator's side of the fault cases: the guest's enrollment, a run with a light load, and `break` and `heal`. The
// cases of a group share one run, because a scout takes half a minute to join.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { GUEST, OPERATOR } from './addresses.ts';
import type { Command } from './commands.ts';
import type { Case, Lab } from './lab.ts';
import { type Expectation, expectSoon } from './probes.ts';

export const AGENT_UNIT = 'quilt-swarm-agent';
export const ALLOW_ALL = { faults: 'all', processes: 'all', ports: 'all', peers: 'all', paths: ['/srv'], maxConcurrent: 3 };
export const START_MS_MAX = 300_000;
export const PATIENT_FLAGS = ['--coordinator-timeout', '30s', '--summary-mode', 'full'];

const TARGET_PORT = 8080;
const STOPPED = 105;

/** The requests that the load's target has received. */
export const received = { count: 0, lastAddress: '' };

let sharedRun: Command | undefined;

/** The target runs beside the guest, so that no fault affects it. It ends with this process. */
export async function startTarget(): Promise<void> {
  const server = createServer(({ socket }, response) => {
    received.count++;
    received.lastAddress = socket.remoteAddress ?? '';
    response.end('ok');
  });
  await once(server.listen(TARGET_PORT, OPERATOR).unref(), 'listening');
}

export const scenarioOf = (hold: string, additions: object = {}): object => ({
  name: 'lab',
  setupTimeout: '5m',
  groups: {
    visitors: {
      type: 'http',
      load: { endpoints: 2, shape: [{ ramp: '100%', over: '2s' }, { hold }] },
      behavior: { baseUrl: `http://${OPERATOR}:${TARGET_PORT}`, think: '500ms', requests: [{ url: '/' }] },
    },
  },
  ...additions,
});

/** Adds the guest to the operator's hosts, and returns the operator's public key. */
export async function addHost(lab: Lab): Promise<string> {
  const output = await lab.operator('hosts', 'add', GUEST).exits(0);
  return /12D3\w+/.exec(output)?.[0] ?? assert.fail(`hosts add printed no key: ${output}`);
}

export async function waitForAgent(lab: Lab): Promise<void> {
  await lab.guest(`timeout ${START_MS_MAX / 1000} sh -c 'until ss -Hltn sport = 4100 | grep -q .; do sleep 2; done'`);
}

/** Installs the agent's systemd unit as the manual describes. */
export async function enroll(lab: Lab, processes: object): Promise<void> {
  await lab.guest(
    `cat >/etc/scout.yaml
    quilt-swarm agent systemd --operator ${await addHost(lab)} --allow /etc/scout.yaml >/etc/systemd/system/${AGENT_UNIT}.service
    systemctl enable ${AGENT_UNIT}
    systemctl restart ${AGENT_UNIT}`,
    JSON.stringify({ processes, allow: ALLOW_ALL }),
  );
}

export async function endEnrollment(lab: Lab): Promise<void> {
  await stopRun(lab).finally(() => lab.guest(`systemctl disable --now ${AGENT_UNIT}`));
}

/** Like `expectSoon`, but fails at once if the command ends first. */
export async function expectWhileRunning(command: Command, observe: () => string | number, expected: Expectation): Promise<void> {
  let hasEnded = false;
  const guarded = async (): Promise<string | number> => {
    assert(!hasEnded, `the command ended early:\n${command.output()}`);
    hasEnded = !command.isRunning();
    return observe();
  };
  await expectSoon("the command's progress", guarded, expected, START_MS_MAX);
}

/** Replaces the shared run, and returns when the load has begun. */
export async function startRun(lab: Lab, hold = '40m', additions: object = {}): Promise<Command> {
  await stopRun(lab);
  await waitForAgent(lab);
  const scenario = lab.write('faults.yaml', scenarioOf(hold, { scouts: 1, ...additions }));
  sharedRun = lab.operator('run', scenario, '--nodes', '1', '--workers', '1', ...PATIENT_FLAGS);
  await expectWhileRunning(sharedRun, () => received.count, { min: received.count + 1 });
  return sharedRun;
}

/** A busy computer may overload the generator (116), which is not the lab's subject. */
export const PASSING_CODES = [0, 116];

export async function stopRun(lab: Lab, codes = [STOPPED]): Promise<void> {
  if (!sharedRun?.isRunning()) return;
  await lab.operator('stop').exits(0);
  await sharedRun.exits(...codes);
}

/** Runs `break --wait`. `fault` is written as in a scenario, such as `pause: web`. */
export async function requestFault(lab: Lab, fault: string, ...flags: string[]): Promise<Command> {
  if (!sharedRun?.isRunning()) await startRun(lab);
  return lab.operator('break', ...fault.split(/: (.*)/, 2), '--wait', ...flags);
}

/** Returns the waiting `break` once the fault is applied. The fault outlasts any case, so that no check races with its end. */
export async function applyFault(lab: Lab, fault: string): Promise<Command> {
  const command = await requestFault(lab, fault, '--for', '5m');
  await expectWhileRunning(command, command.output, /: (applied|healed)/);
  return command;
}

export async function healAll(lab: Lab): Promise<void> {
  if (sharedRun?.isRunning()) await lab.operator('heal').exits(0);
}

/** Runs `check` during the fault, heals it, and returns the output of `break`. */
export async function duringFault(lab: Lab, fault: string, check: () => Promise<unknown>): Promise<string> {
  const command = await applyFault(lab, fault);
  await check();
  await healAll(lab);
  return command.exits(0);
}

export interface Effect {
  observe(lab: Lab): Promise<string | number>;
  readonly healthy: Expectation;
  readonly broken: Expectation;
}

/** A case that observes each effect before the fault, during it, and after its healing. */
export const faultCase = (name: string, fault: string, ...effects: Effect[]): Case => ({
  name,
  async run(lab) {
    const expectAll = async (when: string, state: 'healthy' | 'broken'): Promise<void> => {
      for (const [index, effect] of effects.entries()) {
        const subject = `observation ${index + 1} ${when} the fault`;
        lab.log(`${subject}: ${await expectSoon(subject, () => effect.observe(lab), effect[state])}`);
      }
    };
    await expectAll('before', 'healthy');
    await duringFault(lab, fault, () => expectAll('during', 'broken'));
    await expectAll('after', 'healthy');
  },
});
