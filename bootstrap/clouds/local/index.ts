// The local provider: instances are process groups on this computer, for trying a launch at no cost and for tests. An
// instance runs the same boot script as a cloud instance, with a mock `poweroff` (instance.ts), so it terminates in the
// same ways: with its node, at its kill timer, or on request. Regions are arbitrary labels, and the type cN has N
// cores. Each instance has a state file, so that other processes can find it.

import { cpSync, existsSync, readFileSync, statfsSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { fail, ok } from '../../../node/base/errors.ts';
import { findExecutable } from '../../../node/base/programs/find-executable.ts';
import { plural } from '../../../node/stats/units.ts';
import type { Cloud, CloudComponents, CloudError, CloudLaunchRequest, CloudType, Instance } from '../../cloud.ts';
import { newInstance } from '../../cloud.ts';
import { REPORT_PATH } from '../../cloud-init.ts';
import { errorsOfRules, type RequestRule } from '../../request-rules.ts';
import { createNotePrinter, refuseUnlessIgnored } from '../../validation-notes.ts';
import {
  deleteProgramFiles,
  type LocalInstance,
  readLocalInstances,
  SYSTEM_PATH,
  signalLocalInstance,
  startLocalInstance,
} from './instance.ts';

const FOLDER_VARIABLE = 'QUILT_LOCAL_MACHINES';
const STATE_FOLDER = '.quilt/machines';
const MACHINE_TYPE = /^c([1-9]\d?)$/;
/** Beyond this, the computer itself becomes the bottleneck. */
const INSTANCES_MAX = 200;
/** Time for a node to hand over and leave after SIGTERM, before it is killed. */
const SHUTDOWN_MS_MAX = 10_000;
const POLL_MS = 100;
const USER_DATA_BYTES_MAX = 1024 * 1024;

const coresOf = (machineType: string): number => Number(MACHINE_TYPE.exec(machineType)?.[1] ?? 0);

function createLocalCloud({ environment, sleep, onProgress }: CloudComponents): Cloud {
  const printNote = createNotePrinter({ onProgress });
  const folder = environment(FOLDER_VARIABLE) ?? STATE_FOLDER;
  return {
    hasConsistentList: true,
    async validate(request) {
      return [...validateRequest(request), ...refuseUnlessIgnored(request, checkDiskSpace(request, folder), printNote)];
    },
    async launch(request, signal) {
      const known = readLocalInstances(folder).filter(({ runId, orderId }) => runId === request.runId && orderId === request.orderId);
      const instances: Instance[] = [];
      for (let index = 0; index < request.count && !signal.aborted; index++) {
        const id = `${request.runId}-${request.orderId}-${index}`;
        const instance = known.find((each) => each.id === id) ?? startLocalInstance(folder, id, request, environment('QUILT_SYSTEM_PATH'));
        if (!instance.isAlive()) return { instances, errors: [notStartedError(instance)] };
        instances.push(instanceOf(instance));
        // Lets an abort be handled between two instances.
        await sleep(0);
      }
      return { instances, errors: [] };
    },
    async list({ region, runId }) {
      try {
        const instances = readLocalInstances(folder).filter(
          (instance) => instance.region === region && (runId ?? instance.runId) === instance.runId,
        );
        return ok(instances.map(instanceOf));
      } catch (error) {
        return fail({ code: 'QUILT_LOCAL_STATE', message: `cannot read ${folder}: ${(error as Error).message}` });
      }
    },
    async findCommands(_request, commands) {
      const searchPath = environment('QUILT_SYSTEM_PATH') ?? SYSTEM_PATH;
      return new Map([['the PATH of local instances', commands.filter((command) => findExecutable(command, searchPath) !== undefined)]]);
    },
    async bootLog({ id }) {
      const paths = ['output.log', 'machine/boot.log'].map((name) => resolve(folder, id, name)).filter(existsSync);
      return ok(paths.map((path) => readFileSync(path, 'utf8')).join(''));
    },
    reports: {
      async fetch({ id }, to, file = '') {
        const from = resolve(folder, id, REPORT_PATH, file);
        try {
          if (existsSync(from)) cpSync(from, resolve(to, file), { recursive: true });
          return ok(null);
        } catch (error) {
          return fail({ code: 'QUILT_LOCAL_STATE', message: `cannot copy ${from}: ${(error as Error).message}` });
        }
      },
    },
    async terminate({ region, runId }, ids) {
      const instances = readLocalInstances(folder).filter(
        (each) => each.region === region && each.runId === runId && ids.includes(each.id),
      );
      const aliveInstances = (): LocalInstance[] => instances.filter((instance) => instance.isAlive());
      for (const instance of aliveInstances()) signalLocalInstance(instance, 'SIGTERM');
      for (let waitedMs = 0; waitedMs < SHUTDOWN_MS_MAX && aliveInstances().length > 0; waitedMs += POLL_MS) await sleep(POLL_MS);
      for (const instance of aliveInstances()) signalLocalInstance(instance, 'SIGKILL');
      for (let waitedMs = 0; waitedMs < SHUTDOWN_MS_MAX && aliveInstances().length > 0; waitedMs += POLL_MS) await sleep(POLL_MS);
      for (const instance of readLocalInstances(folder))
        if (instance.runId === runId && instance.region === region && !instance.isAlive()) deleteProgramFiles(instance);
      return {
        terminated: instances.filter((instance) => !instance.isAlive()).map(({ id }) => id),
        errors: aliveInstances().map(notTerminatedError),
      };
    },
    async check() {
      try {
        return [{ name: 'state', isOk: true, detail: `${plural(readLocalInstances(folder).length, 'instance')} recorded in ${folder}` }];
      } catch (error) {
        return [
          { name: 'state', isOk: false, detail: (error as Error).message, remedy: `make ${folder} readable, or set QUILT_LOCAL_MACHINES` },
        ];
      }
    },
  };
}

const invalid = (message: string, hint: string): CloudError => ({ code: 'QUILT_LOCAL_ORDER', message, hint, cause: 'invalid' });

function validateRequest({ machineTypes, markets, address, count, zones, userData }: CloudLaunchRequest): CloudError[] {
  const invalidType = machineTypes.find((type) => coresOf(type) === 0);
  const rules: RequestRule[] = [
    [invalidType !== undefined, `local has no instance type '${invalidType}'`, 'use c1 for one core, c4 for four, and so on'],
    [!markets.includes('on-demand'), 'local has no spot market', 'omit @spot, or use @spot+'],
    [address === 'reserved', 'local cannot reserve addresses', 'omit --reserve-addresses'],
    [zones.length > 0, 'local has no zones', 'specify only the region'],
    [count < 1 || count > INSTANCES_MAX, `cannot run ${count} instances on one computer`, `use a count from 1 to ${INSTANCES_MAX}`],
    [Buffer.byteLength(userData) > USER_DATA_BYTES_MAX, 'the boot script is too long', `at most ${USER_DATA_BYTES_MAX} bytes`],
  ];
  return errorsOfRules(rules, invalid);
}

/** The instances of a request share the file system of `folder`, which may not exist yet. */
function checkDiskSpace({ count, dataGB }: CloudLaunchRequest, folder: string): CloudError[] {
  if (dataGB === undefined) return [];
  let existing = resolve(folder);
  while (!existsSync(existing)) existing = dirname(existing);
  const { bavail, bsize } = statfsSync(existing);
  const freeGB = Math.floor((bavail * bsize) / 1e9);
  if (freeGB >= count * dataGB) return [];
  const message = `${folder} has ${freeGB} GB free, but this run needs ${count} x ${dataGB} GB`;
  return [invalid(message, `free some space, set ${FOLDER_VARIABLE} to another disk, or shorten the run`)];
}

function instanceOf(instance: LocalInstance): Instance {
  const { id, machineType } = instance;
  const state = instance.isAlive() ? 'running' : 'gone';
  return newInstance(instance, { id, machineType, state, publicAddress: '127.0.0.1', privateAddress: '127.0.0.1' });
}

const notStartedError = ({ id, folder }: LocalInstance): CloudError => ({
  code: 'QUILT_LOCAL_START',
  message: `instance ${id} exited immediately after it started`,
  hint: `see ${folder}/output.log`,
  cause: 'vendor',
});
const notTerminatedError = ({ id, pid }: LocalInstance): CloudError => ({
  code: 'QUILT_LOCAL_END',
  message: `instance ${id} is still running as process group ${pid}`,
  hint: `kill -9 -- -${pid}`,
  cause: 'vendor',
});

export const cloudType: CloudType = {
  name: 'local',
  summary: 'process groups on this computer, for trying a launch at no cost',
  selfTermination: 'process',
  userDataBytesMax: USER_DATA_BYTES_MAX,
  markets: ['on-demand'],
  boot: 'script',
  keepsDisks: true,
  joinFlags: (machineType) => {
    const cores = String(coresOf(machineType));
    return ['--cores', cores, '--workers', cores, '--listen', '/ip4/127.0.0.1/tcp/0'];
  },
  inventoryVariables: (environment) => ({ [FOLDER_VARIABLE]: resolve(environment(FOLDER_VARIABLE) ?? STATE_FOLDER) }),
  create: async (components) => ok(createLocalCloud(components)),
};
