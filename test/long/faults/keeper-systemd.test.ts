// Kills the whole systemd unit of a run and its scout during faults, on a machine of the boot lab. The keepers must
// heal it from their own units, and then leave nothing but the restarted service.

import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { serveLabProgram } from '../../../tools/lab/boot/launch-requests.ts';
import { openBootLab } from '../../../tools/lab/boot/machines.ts';
import { needsBootLab } from '../../support/faults/network-namespace.ts';
import { needFor } from '../../support/prerequisites.ts';
import { builtProgram } from '../../support/shared-build.ts';
import { until } from '../../support/until.ts';

const base = process.env.QUILT_BOOT_BASE ?? '';
const need = base === '' ? needFor('npm run test:boot -- keeper-systemd runs it') : needsBootLab();
const WAIT_MS = 200_000;

const userDataOf = (url: string): string => `#!/bin/sh
mkdir -p /opt /srv/disk && cd /opt && curl -s ${url}/program | tar xz && mount -t tmpfs -o size=1m disk /srv/disk
systemd-run --unit=mixer sleep 1000
systemd-run --unit=store tail -f /dev/null
cat > scout.yaml <<END
processes: { mixer: { unit: mixer.service }, store: { comm: tail, start: [tail, -f, /dev/null] } }
allow: { faults: all, processes: all, paths: [/srv/disk], maxConcurrent: 3 }
END
cat > scenario.yaml <<END
name: keeper
groups: { visitors: { type: http, load: { endpoints: 1, shape: [{ step: 1, for: 5m }] }, behavior: { think: 1s, requests: [{ url: '${url}/' }] } } }
faults: { a: { at: 0s, for: 4m, pause: mixer }, b: { at: 0s, for: 4m, restart: store }, c: { at: 0s, for: 4m, disk-full: /srv/disk } }
END
systemd-run --unit=load --working-directory=/opt "$(find /opt -type f -name quilt-swarm)" run scenario.yaml --scout scout.yaml --nodes 1
`;

it.skipIf(need.isMissing)(need.title("keepers heal a host after a kill of the scout's whole unit"), { timeout: 3 * WAIT_MS }, async () => {
  const folder = mkdtempSync(join(tmpdir(), 'quilt-keeper-'));
  const lab = openBootLab(base);
  const program = await serveLabProgram(dirname(await builtProgram()), folder, lab.address, 1);
  const server = createServer(({ url }, response) => response.end(url === '/program' ? readFileSync(join(folder, 'program.tar.gz')) : ''));
  onTestFinished(async () => {
    await Promise.all([lab.close(), program.server.close()]);
    server.close().closeAllConnections();
    rmSync(folder, { recursive: true });
  });
  server.listen(8080, lab.address);
  const machine = lab.boot({ userData: userDataOf(`http://${lab.address}:8080`) });
  const sh = (script: string): string => machine.run('sh', '-c', script).trim();
  // A failure of systemctl must not look like an empty list.
  const keepers = (): string =>
    sh(`units=$(systemctl list-units --plain --no-legend 'fault-keeper-*') && printf %s "$units" | grep -c fault-keeper`);
  // `tail` wakes every second, and then waits for a core in state R.
  const processes = `grep -ohE '[(](sleep|tail)[)] [RDST]' /proc/[0-9]*/stat | sed 's/[RDS]$/runs/; s/T$/stopped/' | sort`;
  const state = (): string => sh(`${processes}; ls -A /srv/disk | wc -l`).replaceAll('\n', ' ');

  const waitFor = (description: string, condition: () => boolean): Promise<void> =>
    until(description, condition, WAIT_MS).catch((error) => {
      throw new Error(`${error.message}: ${state()}\n${sh("systemctl status load 'fault-keeper-*'")}`);
    });

  await waitFor('the faults are applied', () => state() === '(sleep) stopped 1');
  expect(keepers()).toBe('3');
  // Frozen first, so that no process of the unit can react to the death of another.
  sh('systemctl kill --signal=STOP load; systemctl kill --signal=KILL load');
  await waitFor('the keepers have left', () => keepers() === '0');
  expect([state(), sh('ls -A /var/lib/quilt-swarm/faults')]).toEqual(['(sleep) runs (tail) runs 0', '']);
});
