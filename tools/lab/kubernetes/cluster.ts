// A whole lab cluster for launches: the control plane, the mock kubelets, and namespaces whose user has exactly the Role
// that the manual documents.

import { parse } from 'yaml';
import { TAG_KEYS } from '../../../bootstrap/cloud.ts';
import { minimumRole } from '../../../bootstrap/clouds/k8s/api.ts';
import { type ControlPlane, startControlPlane } from './control-plane.ts';
import { type Kubelets, startKubelets } from './kubelet.ts';
import type { Mount } from './pod-spec.ts';

/** The service account of every namespace's user. */
export const LAUNCHER = 'launcher';

export interface Rule {
  readonly resources: readonly string[];
}

export interface ClusterObject {
  readonly metadata: { readonly name: string; readonly creationTimestamp: string; readonly labels: Readonly<Record<string, string>> };
  readonly spec: {
    readonly nodeName?: string;
    readonly activeDeadlineSeconds?: number;
    readonly ttlSecondsAfterFinished?: number;
    readonly template?: { readonly spec: { readonly terminationGracePeriodSeconds: number } };
  };
  readonly status: { readonly phase?: string };
}

export interface Namespace {
  readonly name: string;
  readonly kubeconfig: string;
  /** Returns the API path of a collection, such as `pods`. */
  pathOf(resource: string): string;
  list(resource: string): Promise<ClusterObject[]>;
  /** Returns every Job, pod and Secret, with or without labels, as RESOURCE/NAME. */
  objects(): Promise<string[]>;
  /**
   * Moves the deadline of each Job to this many seconds after its start, because a launch's own is at least ten minutes
   * away. Returns the Jobs that would otherwise have outlived the expiry time of their run.
   */
  advanceDeadlines(seconds: number): Promise<string[]>;
}

export interface Cluster extends Pick<ControlPlane, 'api' | 'stop'>, Pick<Kubelets, 'expose'> {
  addNamespace(name: string, rules?: readonly Rule[]): Promise<Namespace>;
}

export const documentedRules = (): Rule[] => parse(minimumRole()).rules;

function isRemovedInTime({ metadata, spec }: ClusterObject): boolean {
  const lifeS =
    Number(spec.activeDeadlineSeconds) + Number(spec.template?.spec.terminationGracePeriodSeconds) + Number(spec.ttlSecondsAfterFinished);
  return Date.parse(metadata.creationTimestamp) + lifeS * 1000 <= Number(metadata.labels[TAG_KEYS.expires]);
}

/** Every container gets `sharedMounts` in addition to its volumes. */
export async function startCluster(sharedMounts: readonly Mount[] = []): Promise<Cluster> {
  const plane = await startControlPlane();
  const kubelets = await startKubelets(plane, sharedMounts).catch(async (error) => {
    await plane.stop();
    throw error;
  });
  const { api } = plane;
  return {
    api,
    expose: kubelets.expose,
    async addNamespace(name, rules = documentedRules()) {
      await plane.createNamespace(name);
      const pathOf = (resource: string): string => `${resource === 'jobs' ? '/apis/batch' : '/api'}/v1/namespaces/${name}/${resource}`;
      const list = async (resource: string) => (await api.request<{ items: ClusterObject[] }>('GET', pathOf(resource))).items;
      const namesOf = async (resource: string) => (await list(resource)).map(({ metadata }) => `${resource}/${metadata.name}`);
      const objects = async () => (await Promise.all(['jobs', 'pods', 'secrets'].map(namesOf))).flat();
      const advanceDeadlines = async (activeDeadlineSeconds: number): Promise<string[]> => {
        const jobs = await list('jobs');
        for (const { metadata } of jobs)
          await api.request('PATCH', `${pathOf('jobs')}/${metadata.name}`, { spec: { activeDeadlineSeconds } });
        return jobs.filter((job) => !isRemovedInTime(job)).map(({ metadata }) => metadata.name);
      };
      return { name, kubeconfig: await plane.createUser(name, LAUNCHER, rules), pathOf, list, objects, advanceDeadlines };
    },
    async stop() {
      await kubelets.stop();
      await plane.stop();
    },
  };
}
