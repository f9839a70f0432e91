// Opens the cloud providers that a command names: loads their modules, finds their credentials and opens the launch
// journals. It also supplies their dependencies (environment, clock, sleep, randomness) for both `launch` and `reap`.

import { randomBytes } from 'node:crypto';
import { join, resolve } from 'node:path';
import type { Cloud, CloudComponents, CloudType } from '../../../bootstrap/cloud.ts';
import { loadCloudType } from '../../../bootstrap/cloud-registry.ts';
import { readPodTemplate } from '../../../bootstrap/clouds/k8s/pod-template-file.ts';
import type { FleetComponents, FleetJournal, FleetRecord } from '../../../bootstrap/fleet-record.ts';
import type { LaunchRecord } from '../../../bootstrap/launch-journal.ts';
import { combineJournals, LAUNCHES_FOLDER, type LaunchJournals } from '../../../bootstrap/launch-journals.ts';
import { currentLauncher } from '../../../bootstrap/launcher.ts';
import { wallNowMs } from '../../adapters/clock.ts';
import { environmentVariable, isCi } from '../../adapters/environment.ts';
import { promptLine } from '../../adapters/keyboard.ts';
import { activeProxies, useProxies } from '../../adapters/proxies.ts';
import { err } from '../../adapters/terminal.ts';
import { fail, ok, type Problem, type Result } from '../../base/errors.ts';
import { stateFolder } from '../state-folder.ts';
import { systemClock } from '../system-clock.ts';
import { createCloudWaitMessages } from './cloud-wait-messages.ts';
import type { DiskCollector } from './report-collector.ts';

/** The launcher's environment, as stored in a launch record, and the regions that will be used if they are known. */
export type LaunchEnvironment = Pick<LaunchRecord, 'whereabouts' | 'account'> & Partial<Pick<LaunchRecord, 'places'>>;

export interface OpenClouds {
  readonly fleet: FleetComponents;
  typeOf(name: string): CloudType;
  cloudOf(name: string): Cloud;
}

export interface CollectingClouds extends OpenClouds {
  readonly fleet: FleetComponents & { readonly collector: DiskCollector };
}

export function openJournals(): LaunchJournals {
  const state = stateFolder();
  const folders = [...(state === null ? [] : [join(state, 'launches')]), resolve(LAUNCHES_FOLDER)];
  return combineJournals(folders, ({ message, hint }) => err(hint === undefined ? message : `${message} (${hint})`));
}

const withWaitMessages = createCloudWaitMessages({ clock: systemClock, print: err });

export function sleep(ms: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    if (signal?.aborted) return reject(signal.reason);
    const onAbort = (): void => {
      cancel();
      reject(signal?.reason);
    };
    const cancel = systemClock.after(ms, () => {
      signal?.removeEventListener('abort', onAbort);
      resolve();
    });
    signal?.addEventListener('abort', onAbort, { once: true });
  });
}

const components: CloudComponents = {
  environment: environmentVariable,
  wallNowMs,
  sleep,
  random: () => randomBytes(4).readUInt32LE() / 2 ** 32,
  onProgress: err,
  prompt: promptLine,
  readPodTemplate,
  async openKubernetes(context) {
    const { openKubernetesClient } = await import('../../adapters/kubernetes-client.ts');
    return openKubernetesClient({ environment: environmentVariable, context, agents: activeProxies()?.agents });
  },
};

/** A record may come from an untrusted folder, so it overrides only the provider's own inventory variables. */
function componentsFor(type: CloudType, { whereabouts = {}, places = [] }: LaunchEnvironment): CloudComponents {
  const inventoryVariableNames = Object.keys(type.inventoryVariables?.(environmentVariable) ?? {});
  const environment = (name: string): string | undefined =>
    (inventoryVariableNames.includes(name) ? whereabouts[name] : undefined) ?? environmentVariable(name);
  const regions = places.filter(({ cloud }) => cloud === type.name).map(({ region }) => region);
  return { ...components, environment, agents: activeProxies()?.agents, regions };
}

const accountOf = ({ accountVariables = [] }: CloudType): Record<string, string> =>
  Object.fromEntries(accountVariables.map((name) => [name, environmentVariable(name) ?? '']));

/** Another account would list no instances of the run, which would look as if the run had ended. */
function checkAccountVariables(type: CloudType, { account = {} }: LaunchEnvironment): readonly Problem[] {
  const changedVariables = Object.entries(accountOf(type)).filter(([name, value]) => (account[name] ?? value) !== value);
  if (changedVariables.length === 0) return [];
  const recordedSetting = changedVariables.map(([name]) => `${name}=${account[name]}`).join(' ');
  const currentSetting = changedVariables.map(([name, value]) => `${name}=${value}`).join(' ');
  return [
    {
      code: 'QUILT_REAP_ACCOUNT',
      message: `${type.name}: the run was launched with ${recordedSetting}, but the current setting is ${currentSetting}`,
      hint: `restore the setting, or use the current one by naming the run and region (reap RUN --on ${type.name}:REGION)`,
    },
  ];
}

/** Reports the problems of all providers together. `launchEnvironment` comes from the launch record whose instances are being looked up. */
export async function openClouds(names: readonly string[], launchEnvironment: LaunchEnvironment = {}): Promise<Result<OpenClouds>> {
  const proxies = await useProxies(environmentVariable, err);
  if (!proxies.ok) return proxies;
  const types = new Map<string, CloudType>();
  const clouds = new Map<string, Cloud>();
  const problems: Problem[] = [];
  for (const name of new Set(names)) {
    const type = await loadCloudType(name);
    const accountProblems = type.ok ? checkAccountVariables(type.value, launchEnvironment) : [];
    problems.push(...accountProblems);
    if (accountProblems.length > 0) continue;
    const cloud = type.ok ? await type.value.create(componentsFor(type.value, launchEnvironment)) : type;
    if (!cloud.ok) problems.push(...cloud.problems);
    if (!cloud.ok || !type.ok) continue;
    types.set(name, type.value);
    clouds.set(name, withWaitMessages(name, cloud.value));
  }
  if (problems.length > 0) return fail(...problems);
  const getOpened = <T>(map: ReadonlyMap<string, T>, name: string): T => {
    const found = map.get(name);
    if (found === undefined) throw new Error(`cloud ${name} was not opened`);
    return found;
  };
  const journals = openJournals();
  const journal: FleetJournal = {
    write: (record) =>
      journals.write({
        ...record,
        launcher: currentLauncher(),
        whereabouts: Object.assign({}, ...[...types.values()].map((type) => type.inventoryVariables?.(environmentVariable))),
        account: Object.assign({}, ...[...types.values()].map(accountOf)),
      }),
    remove: journals.remove,
  };
  return ok({
    fleet: { clouds, journal, sleep, wallNowMs, onProgress: err, awaitsLogin: !isCi() },
    typeOf: (name) => getOpened(types, name),
    cloudOf: (name) => getOpened(clouds, name),
  });
}

/** Makes every teardown of a launch save its results, and records the run folder so that `reap` can do the same. */
export function withCollector(clouds: OpenClouds, runFolder: string, collector: DiskCollector): CollectingClouds {
  const { journal } = clouds.fleet;
  const located = (record: FleetRecord): LaunchRecord => ({ ...record, runFolder: resolve(runFolder) });
  return { ...clouds, fleet: { ...clouds.fleet, collector, journal: { ...journal, write: (record) => journal.write(located(record)) } } };
}
