// The life of one pod on the mock kubelet: it prepares and runs the first container, reports its states in the words
// of a real kubelet, and confirms the pod's deletion. An image in a registry under .invalid cannot be pulled.

import { existsSync, mkdirSync, readFileSync, rmSync } from 'node:fs';
import type { Server } from 'node:net';
import { join } from 'node:path';
import { wallNowMs } from '../../../node/adapters/clock.ts';
import type { LabHost } from '../network.ts';
import { sleep } from './api.ts';
import { type Container, startContainer } from './container.ts';
import type { ControlPlane } from './control-plane.ts';
import { environmentOf, type Mount, type Pod, prepareVolumes } from './pod-spec.ts';
import { relayFrom } from './relay.ts';

const RETRY_MS = 1_000;
const MESSAGE_CHARACTERS_MAX = 2_048;

export const timestamp = (): string => new Date(wallNowMs()).toISOString();

export class PodWorker {
  readonly pod: Pod;
  readonly host: LabHost;
  /** Resolves when the container has ended for good. */
  readonly ended: Promise<void>;
  readonly #plane: ControlPlane;
  readonly #sharedMounts: readonly Mount[];
  readonly #folder: string;
  readonly #startTime = timestamp();
  #container: Container | undefined;
  #apiRelay: Server | undefined;
  #restartCount = 0;
  #isStopping = false;

  constructor(plane: ControlPlane, pod: Pod, host: LabHost, sharedMounts: readonly Mount[]) {
    this.pod = { ...pod, status: { ...pod.status, podIP: host.address } };
    this.host = host;
    this.#plane = plane;
    this.#sharedMounts = sharedMounts;
    this.#folder = join(plane.folder, 'pods', pod.metadata.uid);
    mkdirSync(this.#folder, { recursive: true });
    this.ended = this.#run().finally(() => this.#apiRelay?.close());
  }

  /** Returns the container's output, or null if it has not started. */
  log(): string | null {
    const file = join(this.#folder, 'log');
    return existsSync(file) ? readFileSync(file, 'utf8') : null;
  }

  /** Sends SIGTERM, and SIGKILL after the grace period. A later call can shorten that period. */
  async stop(graceMs: number): Promise<void> {
    if (!this.#isStopping) this.#container?.terminate();
    this.#isStopping = true;
    const timer = setTimeout(() => this.#container?.kill(), graceMs);
    await this.ended;
    clearTimeout(timer);
  }

  /** Removes the stopped pod from the API server and from the disk. */
  async remove(): Promise<void> {
    await this.#send('DELETE', '', { gracePeriodSeconds: 0, preconditions: { uid: this.pod.metadata.uid } });
    rmSync(this.#folder, { recursive: true, force: true });
  }

  async #run(): Promise<void> {
    const { restartPolicy, containers } = this.pod.spec;
    await this.#reportWaiting('ContainerCreating');
    while (!this.#isStopping) {
      const container = await this.#start();
      if (container !== undefined) {
        const startedAt = timestamp();
        await this.#report('Running', { running: { startedAt } });
        const exitCode = await container.exited;
        this.#container = undefined;
        const hasMessage = exitCode !== 0 && containers[0].terminationMessagePolicy === 'FallbackToLogsOnError';
        const message = hasMessage ? this.log()?.slice(-MESSAGE_CHARACTERS_MAX) : undefined;
        const terminated = { exitCode, reason: exitCode === 0 ? 'Completed' : 'Error', message, startedAt, finishedAt: timestamp() };
        if (this.#isStopping || restartPolicy === 'Never' || (restartPolicy === 'OnFailure' && exitCode === 0))
          return this.#report(exitCode === 0 ? 'Succeeded' : 'Failed', { terminated });
        await this.#report('Running', { terminated });
        this.#restartCount += 1;
      }
      await sleep(RETRY_MS);
    }
    await this.#report('Failed', { terminated: { exitCode: 137, reason: 'ContainerStatusUnknown' } });
  }

  /** Returns undefined if the container cannot start yet. */
  async #start(): Promise<Container | undefined> {
    const { pod, host } = this;
    const { api, server } = this.#plane;
    const [{ image, securityContext }] = pod.spec.containers;
    const { runAsNonRoot, runAsUser = 0 } = { ...pod.spec.securityContext, ...securityContext };
    const registry = /^[^/]+\.invalid(?=[:/])/.exec(image)?.[0];
    if (registry !== undefined) {
      const failure = `failed to pull and unpack image "${image}": failed to resolve reference "${image}": dial tcp: lookup ${registry}: no such host`;
      await this.#reportWaiting('ErrImagePull', failure);
      await sleep(RETRY_MS);
      return this.#reportWaiting('ImagePullBackOff', `Back-off pulling image "${image}": ErrImagePull: ${failure}`);
    }
    if (runAsNonRoot === true && runAsUser === 0)
      return this.#reportWaiting('CreateContainerConfigError', 'container has runAsNonRoot and image will run as root');
    const prepared = await Promise.all([prepareVolumes(api, pod, join(this.#folder, 'volumes')), environmentOf(api, pod)]).catch(String);
    if (typeof prepared === 'string') return this.#reportWaiting('ContainerCreating', prepared);
    const [volumes, variables] = prepared;
    const mounts = [...volumes, ...this.#sharedMounts];
    if (mounts.some(({ target }) => target.endsWith('/serviceaccount'))) {
      // The API server's certificate is valid only for the loopback address.
      this.#apiRelay ??= await relayFrom(host, '127.0.0.1', Number(new URL(server).port));
      variables.KUBERNETES_SERVICE_HOST = '127.0.0.1';
      variables.KUBERNETES_SERVICE_PORT = new URL(server).port;
    }
    if (!this.#isStopping) this.#container = startContainer({ pod, host, folder: this.#folder, mounts, variables });
    return this.#container;
  }

  async #reportWaiting(reason: string, message?: string): Promise<undefined> {
    await this.#report('Pending', { waiting: { reason, message } });
  }

  #report(phase: string, state: object): Promise<void> {
    const [{ name, image }] = this.pod.spec.containers;
    const ready = 'running' in state;
    const condition = (type: string, isTrue: boolean) => ({ type, status: isTrue ? 'True' : 'False', lastTransitionTime: timestamp() });
    const status = {
      phase,
      podIP: this.host.address,
      podIPs: [{ ip: this.host.address }],
      startTime: this.#startTime,
      conditions: [condition('Initialized', true), condition('ContainersReady', ready), condition('Ready', ready)],
      containerStatuses: [{ name, image, imageID: '', ready, started: ready, restartCount: this.#restartCount, state }],
    };
    return this.#send('PATCH', '/status', { metadata: { uid: this.pod.metadata.uid }, status });
  }

  async #send(method: string, subresource: string, body: object): Promise<void> {
    const { namespace, name } = this.pod.metadata;
    await this.#plane.api.request(method, `/api/v1/namespaces/${namespace}/pods/${name}${subresource}`, body).catch((error) => {
      // The pod may have been deleted by force, or replaced by one of the same name.
      if (!this.#isStopping && error.status !== 404) process.stderr.write(`kubelet: ${error}\n`);
    });
  }
}
