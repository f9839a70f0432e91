// The local provider: instances are process groups on this computer, for trying a launch at no cost and for tests. An
// instance runs the same boot script as a cloud instance, with a mock `poweroff` (instance.ts), so it terminates in the
// same ways: with its node, at its kill timer, or on request. Regions are arbitrary labels, and the type cN has N
// cores. Each instance has a state file, so that other processes can find it.

import { existsSync, statfsSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { fail, ok } from '../../../node/base/errors.ts';
import type { Cloud, CloudComponents, CloudType, Instance, LaunchOrder, Refusal } from '../../cloud.ts';
import { dropProgram, endMachine, type Machine, readMachines, startMachine } from './machine.ts';

const FOLDER_VARIABLE = 'QUILT_LOCAL_MACHINES';
const STATE_FOLDER = '.quilt/machines';
const MACHINE_TYPE = /^c([1-9]\d?)$/;
/** Beyond this, the computer itself becomes the bottleneck. */
const MACHINES_MAX = 200;
/** Time for a node to hand over and leave after SIGTERM, before it is killed. */
const END_MS_MAX = 10_000;
const LOOK_MS = 100;
const USER_DATA_BYTES_MAX = 1024 * 1024;

const coresOf = (machineType: string): number => Number(MACHINE_TYPE.exec(machineType)?.[1] ?? 0);

function createLocalCloud({ environment, sleep }: CloudComponents): Cloud {
  const folder = environment(FOLDER_VARIABLE) ?? STATE_FOLDER;
  return {
    listsAtOnce: true,
    async validate(order) {
      return [...wrongIn(order), ...smallDisk(order, folder)];
    },
    plan: ({ count }) => ({ batches: [count], notes: [`${count} process groups on this computer, listed in ${folder}`] }),
    async launch(order, signal) {
      const known = readMachines(folder).filter(({ runId, orderId }) => runId === order.runId && orderId === order.orderId);
      const instances: Instance[] = [];
      for (let index = 0; index < order.count && !signal.aborted; index++) {
        const id = `${order.runId}-${order.orderId}-${index}`;
        const machine = known.find((each) => each.id === id) ?? startMachine(folder, id, order, environment('QUILT_SYSTEM_PATH'));
        if (!machine.isAlive()) return { instances, refusals: [notStarted(machine)] };
        instances.push(instanceOf(machine));
        // Lets an abort be handled between two instances.
        await sleep(0);
      }
      return { instances, refusals: [] };
    },
    async list({ region, runId }) {
      try {
        const machines = readMachines(folder).filter((machine) => machine.region === region && (runId ?? machine.runId) === machine.runId);
        return ok(machines.map(instanceOf));
      } catch (error) {
        return fail({ code: 'QUILT_LOCAL_STATE', message: `cannot read ${folder}: ${(error as Error).message}` });
      }
    },
    async terminate({ region, runId }, ids) {
      const machines = readMachines(folder).filter((each) => each.region === region && each.runId === runId && ids.includes(each.id));
      const alive = (): Machine[] => machines.filter((machine) => machine.isAlive());
      for (const machine of alive()) endMachine(machine, 'SIGTERM');
      for (let waitedMs = 0; waitedMs < END_MS_MAX && alive().length > 0; waitedMs += LOOK_MS) await sleep(LOOK_MS);
      for (const machine of alive()) endMachine(machine, 'SIGKILL');
      for (let waitedMs = 0; waitedMs < END_MS_MAX && alive().length > 0; waitedMs += LOOK_MS) await sleep(LOOK_MS);
      for (const machine of readMachines(folder))
        if (machine.runId === runId && machine.region === region && !machine.isAlive()) dropProgram(machine);
      return { ended: machines.filter((machine) => !machine.isAlive()).map(({ id }) => id), refusals: alive().map(notEnded) };
    },
    async check() {
      try {
        return [{ name: 'state', isOk: true, detail: `${readMachines(folder).length} instances recorded in ${folder}` }];
      } catch (error) {
        return [
          { name: 'state', isOk: false, detail: (error as Error).message, remedy: `make ${folder} readable, or set QUILT_LOCAL_MACHINES` },
        ];
      }
    },
  };
}

function wrongIn({ machineTypes, markets, address, count, zones, userData }: LaunchOrder): Refusal[] {
  const wrong = (message: string, hint: string): Refusal => ({ code: 'QUILT_LOCAL_ORDER', message, hint, cause: 'invalid' });
  const refusals: Refusal[] = [];
  const strange = machineTypes.find((type) => coresOf(type) === 0);
  if (strange !== undefined) refusals.push(wrong(`local has no instance type '${strange}'`, 'use c1 for one core, c4 for four, and so on'));
  if (!markets.includes('on-demand')) refusals.push(wrong('local has no spot market', 'omit @spot, or use @spot+'));
  if (address === 'reserved') refusals.push(wrong('local cannot reserve addresses', 'omit --reserve-addresses'));
  if (zones.length > 0) refusals.push(wrong('local has no zones', 'specify only the region'));
  if (count < 1 || count > MACHINES_MAX)
    refusals.push(wrong(`cannot run ${count} instances on one computer`, `use a count from 1 to ${MACHINES_MAX}`));
  if (Buffer.byteLength(userData) > USER_DATA_BYTES_MAX)
    refusals.push(wrong('the boot script is too long', `at most ${USER_DATA_BYTES_MAX} bytes`));
  return refusals;
}

/** The instances of a request share the file system of `folder`, which may not exist yet. */
function smallDisk({ count, dataGB }: LaunchOrder, folder: string): Refusal[] {
  if (dataGB === undefined) return [];
  let existing = resolve(folder);
  while (!existsSync(existing)) existing = dirname(existing);
  const { bavail, bsize } = statfsSync(existing);
  const freeGB = Math.floor((bavail * bsize) / 1e9);
  if (freeGB >= count * dataGB) return [];
  const message = `${folder} has ${freeGB} GB free, but this run needs ${count} x ${dataGB} GB`;
  return [
    {
      code: 'QUILT_LOCAL_ORDER',
      message,
      hint: `free some space, set ${FOLDER_VARIABLE} to another disk, or shorten the run`,
      cause: 'invalid',
    },
  ];
}

const instanceOf = (machine: Machine): Instance => {
  const { id, runId, orderId, expiresWallMs, region, machineType } = machine;
  const state = machine.isAlive() ? 'running' : 'gone';
  const address = '127.0.0.1';
  return {
    id,
    runId,
    orderId,
    expiresWallMs,
    region,
    zone: null,
    machineType,
    market: 'on-demand',
    state,
    publicAddress: address,
    privateAddress: address,
  };
};

const notStarted = ({ id, folder }: Machine): Refusal => ({
  code: 'QUILT_LOCAL_START',
  message: `instance ${id} exited immediately after it started`,
  hint: `see ${folder}/output.log`,
  cause: 'vendor',
});
const notEnded = ({ id, pid }: Machine): Refusal => ({
  code: 'QUILT_LOCAL_END',
  message: `instance ${id} is still running as process group ${pid}`,
  hint: `kill -9 -- -${pid}`,
  cause: 'vendor',
});

export const cloudType: CloudType = {
  name: 'local',
  summary: 'process groups on this computer, for trying a launch at no cost',
  selfEnd: 'process',
  userDataBytesMax: USER_DATA_BYTES_MAX,
  markets: ['on-demand'],
  boot: 'script',
  joinFlags: (machineType) => {
    const cores = String(coresOf(machineType));
    return ['--cores', cores, '--workers', cores, '--listen', '/ip4/127.0.0.1/tcp/0'];
  },
  whereabouts: (environment) => ({ [FOLDER_VARIABLE]: resolve(environment(FOLDER_VARIABLE) ?? STATE_FOLDER) }),
  create: async (components) => ok(createLocalCloud(components)),
};
