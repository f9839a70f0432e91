// Healing after the scout is lost during several faults: by a reset of the machine, and by SIGKILL for its whole unit.

import assert from 'node:assert/strict';
import { delayed, diskFilled, expectEffect, slowWrites, unitState } from '../effects.ts';
import type { Case, Group } from '../lab.ts';
import { listLeftovers } from '../leftovers.ts';
import { expectSoon } from '../probes.ts';
import { AGENT_UNIT, applyFault, endEnrollment, enroll, START_MS_MAX, stopRun, waitForAgent } from '../swarm.ts';
import { SLOW_DISK, UNITS, WRITER_CGROUP } from './host.ts';

const HEALING_UNCONFIRMED = 114;
const DROP_IN = `/etc/systemd/system/${AGENT_UNIT}.service.d/case.conf`;

const reboot: Case = {
  name: 'reboot',
  async run(lab) {
    const effects = [diskFilled('/srv/data'), unitState('writer'), delayed(80)];
    const bootId = (): Promise<string> => lab.guest('cat /proc/sys/kernel/random/boot_id');
    const firstBootId = await bootId();
    await lab.guest('sync');
    for (const fault of ['disk-full: /srv/data', 'restart: writer', 'delay: 200ms']) await applyFault(lab, fault);
    for (const effect of effects) await expectEffect(lab, effect, 'broken');
    // Only the fill file is flushed, so the scout must have made its journal durable by itself.
    await lab.startInGuest('sync --file-system /srv/data; echo b >/proc/sysrq-trigger').exits(255);
    await lab.waitForBoot();
    assert.notEqual(await bootId(), firstBootId);
    await waitForAgent(lab);
    for (const effect of effects) await expectEffect(lab, effect, 'healthy');
    const states = async (): Promise<string> => {
      const { plays }: { plays: { hosts: { state: string }[] }[] } = JSON.parse(await lab.operator('status', '--json').exits(0));
      return plays.map(({ hosts }) => hosts[0]?.state).join();
    };
    await expectSoon("the faults' state in the run", states, 'healed,healed,healed', START_MS_MAX);
  },
};

const scoutKilled = (name: string, unitSetting: string): Case => ({
  name,
  async run(lab) {
    await stopRun(lab);
    await lab.guest(
      `cat >${DROP_IN}; systemctl daemon-reload; systemctl restart ${AGENT_UNIT}; rm ${DROP_IN}`,
      `[Service]\n${unitSetting}`,
    );
    const effects = [slowWrites(WRITER_CGROUP), delayed(80)];
    const commands = [await applyFault(lab, SLOW_DISK), await applyFault(lab, 'delay: 200ms')];
    for (const effect of effects) await expectEffect(lab, effect, 'broken');
    // An empty list proves something only if the search finds active faults.
    const traces = await listLeftovers(lab);
    for (const trace of [/table \w+ quilt/, /netem/, /io\.max/, /watchdog/, /fault-keeper/, /faults\/quilt/]) assert.match(traces, trace);
    await lab.guest(`systemctl kill --signal KILL ${AGENT_UNIT}; systemctl stop ${AGENT_UNIT}; systemctl reset-failed ${AGENT_UNIT}`);
    for (const effect of effects) await expectEffect(lab, effect, 'healthy');
    for (const command of commands) await command.exits(HEALING_UNCONFIRMED);
    await stopRun(lab, [HEALING_UNCONFIRMED]);
    // The keepers have healed everything, so the command that the summary asks for only deletes the scout's record of its run.
    assert.match(await listLeftovers(lab), /^(\S+\/run_\S+\n)?end of list$/);
    await lab.guest('quilt-swarm heal --here');
  },
});

export const recoveryGroup: Group = {
  name: 'recovery',
  async setUp(lab) {
    await lab.guest('systemctl start writer nginx');
    await enroll(lab, UNITS);
  },
  tearDown: endEnrollment,
  cases: [reboot, scoutKilled('scout-killed', ''), scoutKilled('sandboxed-scout-killed', 'PrivateTmp=yes')],
};
