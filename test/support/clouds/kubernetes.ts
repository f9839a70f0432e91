// A mock of the Kubernetes API with the calls of the k8s provider, on a clock that only `sleep` advances. A Job gets its
// pods at once, and deleting it removes what it owns. Port forwarding echoes on port 7 and refuses all others.

import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { WebSocketServer } from 'ws';
import type { CloudComponents } from '../../../bootstrap/cloud.ts';
import { type Job, type Metadata, type Pod, ROLE_PERMISSIONS } from '../../../bootstrap/clouds/k8s/api.ts';
import { readPodTemplate } from '../../../bootstrap/clouds/k8s/pod-template-file.ts';
import { openKubernetesClient } from '../../../node/adapters/kubernetes-client.ts';
import { requestText } from '../request-body.ts';

export const CONTEXT = 'arn:aws:eks:eu-west-1:123456789012:cluster/me@load';

interface StoredObject {
  readonly metadata: Metadata & { readonly ownerReferences?: readonly { readonly uid: string }[] };
  readonly [field: string]: unknown;
}

export class FakeCluster {
  readonly objects: Record<'jobs' | 'pods' | 'secrets' | 'events' | 'resourcequotas', StoredObject[]> = {
    resourcequotas: [],
    jobs: [],
    pods: [],
    secrets: [],
    events: [],
  };
  /** The resources of successful creations, in order. */
  readonly created: string[] = [];
  granted = ROLE_PERMISSIONS;
  podStatus: Pod['status'] = { phase: 'Running', podIP: '10.0.0.1' };
  /** If set, Jobs get a FailedCreate event with this message in place of pods. */
  failedCreate: string | null = null;
  /** The limit range for the local storage of a pod. */
  storageGBMax = Number.POSITIVE_INFINITY;
  nowMs = 0;

  #allows = (verb: string, resource: string): boolean => this.granted.some((each) => each.verb === verb && each.resource === resource);

  respond({ method, url = '', headers }: IncomingMessage, body: string): [number, unknown] {
    if (headers.authorization !== 'Bearer secret-token') return [401, { reason: 'Unauthorized', message: 'Unauthorized' }];
    const { pathname, searchParams } = new URL(url, 'http://mock');
    if (pathname.endsWith('/selfsubjectaccessreviews')) {
      const { verb, resource, subresource } = JSON.parse(body).spec.resourceAttributes;
      return [201, { status: { allowed: this.#allows(verb, subresource ? `${resource}/${subresource}` : resource) } }];
    }
    const [namespace, resource, name] = (pathname.split('/namespaces/')[1] ?? '').split('/') as [
      string,
      keyof FakeCluster['objects'],
      string?,
    ];
    if (pathname.endsWith('/log') && this.#allows('get', 'pods/log')) return [200, `the log of ${name}`];
    if (pathname.endsWith('/log')) return [403, { reason: 'Forbidden', message: 'User "me" cannot get resource "pods/log"' }];
    const verb = { GET: 'list', POST: 'create' }[method ?? ''] ?? 'delete';
    if (!this.#allows(verb, resource)) return [403, { reason: 'Forbidden', message: `User "me" cannot ${verb} resource "${resource}"` }];
    if (namespace !== 'load') return [404, { reason: 'NotFound', message: `namespaces "${namespace}" not found` }];
    if (verb === 'create' && resource === 'pods' && this.failedCreate !== null)
      return [403, { reason: 'Forbidden', message: this.failedCreate }];
    if (resource === 'pods' && Number(/"ephemeral-storage":"(\d+)G"/.exec(body)?.[1]) > this.storageGBMax)
      return [422, { reason: 'Invalid', message: `must be less than or equal to ephemeral-storage limit of ${this.storageGBMax}G` }];
    if (verb === 'create') return searchParams.has('dryRun') ? [201, JSON.parse(body)] : this.#create(resource, JSON.parse(body));
    if (verb === 'delete') return this.#delete(resource, name);
    const terms = (searchParams.get('labelSelector')?.split(',') ?? []).map((term) => term.split('='));
    const matches = ({ metadata: { labels = {} } }: StoredObject) =>
      terms.every(([key = '', value]) => key in labels && (value ?? labels[key]) === labels[key]);
    return [200, { items: this.objects[resource].filter(matches) }];
  }

  #create(resource: keyof FakeCluster['objects'], manifest: StoredObject): [number, unknown] {
    const { name, labels } = manifest.metadata;
    if (this.objects[resource].some(({ metadata }) => metadata.name === name)) return [409, { reason: 'AlreadyExists' }];
    const uid = `${resource}-${name}`;
    const object = { ...manifest, metadata: { ...manifest.metadata, uid }, status: { failedIndexes: '' } };
    this.objects[resource].push(object);
    this.created.push(resource);
    if (resource !== 'jobs') return [201, object];
    if (this.failedCreate !== null)
      this.objects.events.push({
        metadata: { name, uid: name },
        involvedObject: { uid },
        reason: 'FailedCreate',
        message: this.failedCreate,
      });
    for (let index = 0; this.failedCreate === null && index < (manifest.spec as Job['spec']).completions; index++) {
      const annotations = { 'batch.kubernetes.io/job-completion-index': String(index) };
      const identity = { name: `${name}-${index}-x`, uid: `${uid}-${index}`, ownerReferences: [{ uid }] };
      this.objects.pods.push({ metadata: { ...identity, labels: { ...labels, 'job-name': name }, annotations }, status: this.podStatus });
    }
    return [201, object];
  }

  #delete(resource: keyof FakeCluster['objects'], name?: string): [number, unknown] {
    const object = this.objects[resource].find(({ metadata }) => metadata.name === name);
    if (object === undefined) return [404, { reason: 'NotFound' }];
    const { uid, ownerReferences, annotations } = object.metadata;
    const job = this.objects.jobs.find(({ metadata }) => metadata.uid === ownerReferences?.[0]?.uid);
    if (job !== undefined) (job.status as { failedIndexes: string }).failedIndexes += `,${Object.values(annotations ?? {})}`;
    for (const kind of ['jobs', 'pods', 'secrets'] as const)
      this.objects[kind] = this.objects[kind].filter((each) => each !== object && each.metadata.ownerReferences?.[0]?.uid !== uid);
    return [200, {}];
  }
}

/** The kubeconfig has flaws that kubectl tolerates: a missing file, an empty file and a context without a cluster. */
export async function startFakeKubernetes(user: object = { token: 'secret-token' }) {
  const cluster = new FakeCluster();
  const server = createServer(async (request, response) => {
    const [code, body] = cluster.respond(request, await requestText(request));
    response.writeHead(code, { 'content-type': 'application/json' }).end(JSON.stringify(body));
  });
  const sockets = new WebSocketServer({ server }).on('connection', (socket, { url = '' }) => {
    for (const channel of [0, 1]) socket.send(Buffer.of(channel, 7, 0));
    if (url.endsWith('ports=7')) socket.on('message', (message: Buffer) => socket.send(message));
    else socket.send(Buffer.from('\x01connection refused'));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const folder = mkdtempSync(join(tmpdir(), 'quilt-kubeconfig-'));
  const kubeconfig = {
    clusters: [
      { name: 'mock', cluster: { server: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, 'insecure-skip-tls-verify': true } },
    ],
    users: [{ name: 'me', user }],
    contexts: [
      { name: CONTEXT, context: { cluster: 'mock', user: 'me', namespace: 'load' } },
      { name: 'stale', context: { cluster: '' } },
    ],
    'current-context': CONTEXT,
  };
  writeFileSync(join(folder, 'config'), JSON.stringify(kubeconfig));
  writeFileSync(join(folder, 'empty'), '');
  const progress: string[] = [];
  const environment = (name: string) =>
    name === 'KUBECONFIG' ? ['missing', 'empty', 'config'].map((file) => join(folder, file)).join(':') : undefined;
  const components: CloudComponents = {
    environment,
    readPodTemplate,
    openKubernetes: async (context) => openKubernetesClient({ environment, context }),
    wallNowMs: () => cluster.nowMs,
    async sleep(ms) {
      cluster.nowMs += ms;
    },
    random: () => 0,
    onProgress: (sentence) => void progress.push(sentence),
  };
  async function close(): Promise<void> {
    for (const socket of sockets.clients) socket.terminate();
    server.closeAllConnections();
    await new Promise((resolve) => server.close(resolve));
    rmSync(folder, { recursive: true });
  }
  return { cluster, components, progress, close };
}
