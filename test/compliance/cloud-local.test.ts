// Runs the cloud compliance suite for the local cloud. Instances are counted independently, by their processes in /proc.

import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { cloudType } from '../../bootstrap/clouds/local/index.ts';
import { until } from '../support/until.ts';
import { type CloudHarness, cloudCompliance } from './cloud.ts';

/** Returns the instances according to the kernel: the distinct HOME folders below `folder` of live processes. Zombies have none. */
function liveInstanceHomes(folder: string): Set<string> {
  const homes = new Set<string>();
  for (const pid of readdirSync('/proc').filter((name) => /^\d+$/.test(name))) {
    try {
      const environment = readFileSync(`/proc/${pid}/environ`, 'utf8');
      const machine = /(?:^|\0)HOME=([^\0]*)/.exec(environment)?.[1] ?? '';
      if (machine.startsWith(`${folder}/`)) homes.add(machine);
    } catch {
      // The process exited while it was being inspected.
    }
  }
  return homes;
}

async function openHarness(): Promise<CloudHarness> {
  const folder = mkdtempSync(join(tmpdir(), 'quilt-local-'));
  const opened = await cloudType.create({
    environment: (name) => (name === 'QUILT_LOCAL_MACHINES' ? folder : undefined),
    wallNowMs: () => 0,
    sleep: (ms) => new Promise((resolve) => setTimeout(resolve, ms)),
    random: () => 0.5,
  });
  if (!opened.ok) throw new Error('the local cloud did not open');
  const cloud = opened.value;
  const count = async (): Promise<number> => liveInstanceHomes(folder).size;
  return {
    cloud,
    region: 'here',
    machineType: 'c1',
    count,
    // Deliberately leaves a process behind on SIGTERM, because an instance must not outlive its script.
    userData: '#!/bin/sh\ntrap "exit 0" TERM\nsleep 100 &\nwait\n',
    until: (predicate) => until('the machines are as expected', predicate),
    async close() {
      const listed = await cloud.list({ region: 'here', runId: null });
      for (const { id, runId } of listed.ok ? listed.value : []) await cloud.terminate({ region: 'here', runId }, [id]);
      await until('all machines are gone', async () => (await count()) === 0);
      rmSync(folder, { recursive: true, force: true });
    },
  };
}

cloudCompliance(cloudType, openHarness);
