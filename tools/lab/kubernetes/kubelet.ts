// A mock of the kubelets of a cluster, because a real one needs a container runtime and a registry, and changes the
// kernel's settings. It registers Nodes, runs the pods that the scheduler binds to them, each with its own address on an
// isolated network, and serves their logs and port forwarding to the API server. docs/develop/labs.md says what it leaves out.

import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { createServer, type Server } from 'node:https';
import type { AddressInfo, Server as TcpServer } from 'node:net';
import { WebSocketServer } from 'ws';
import { selfSigned } from '../../self-signed.ts';
import { type LabHost, openNetwork } from '../network.ts';
import type { Api } from './api.ts';
import type { ControlPlane } from './control-plane.ts';
import type { Mount, Pod } from './pod-spec.ts';
import { PodWorker, timestamp } from './pod-worker.ts';
import { forwardPort, relayFrom } from './relay.ts';

export interface Kubelets {
  /** Lets pods reach a port of this machine's loopback, and returns the HOST:PORT under which they do. */
  expose(port: number): Promise<string>;
  stop(): Promise<void>;
}

const ZONES = ['a', 'b', 'c'];
/** The scheduler believes it, whatever this machine has. */
const CAPACITY = { cpu: '64', memory: '256Gi', 'ephemeral-storage': '100Gi', pods: '80' };
const LEASES = '/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases';
const LEASE_RENEWAL_MS = 10_000;

const leaseOf = (name: string) => ({
  metadata: { name },
  spec: { holderIdentity: name, leaseDurationSeconds: 40, renewTime: timestamp().replace('Z', '000Z') },
});

async function registerNode(api: Api, zone: string, port: number): Promise<string> {
  const name = `node-${zone}`;
  const labels = {
    'kubernetes.io/hostname': name,
    'kubernetes.io/os': 'linux',
    'kubernetes.io/arch': process.arch === 'x64' ? 'amd64' : process.arch,
    'topology.kubernetes.io/zone': `lab-${zone}`,
  };
  const status = {
    capacity: CAPACITY,
    addresses: [{ type: 'InternalIP', address: '127.0.0.1' }],
    daemonEndpoints: { kubeletEndpoint: { Port: port } },
    conditions: [{ type: 'Ready', status: 'True', reason: 'KubeletReady', lastHeartbeatTime: timestamp() }],
  };
  await api.request('POST', '/api/v1/nodes', { metadata: { name, labels }, status });
  await api.request('POST', LEASES, leaseOf(name));
  // The node controller would remove the taint not-ready too, but only at its next pass.
  await api.request('PATCH', `/api/v1/nodes/${name}`, { spec: { taints: null } });
  return name;
}

/** Serves /containerLogs/NAMESPACE/POD/CONTAINER and /portForward/NAMESPACE/POD. */
function serveKubeletApi(workers: ReadonlyMap<string, PodWorker>): Server {
  const parse = ({ url = '' }: IncomingMessage) => {
    const { pathname, searchParams } = new URL(url, 'https://kubelet');
    const [, , namespace, name] = pathname.split('/');
    const worker = [...workers.values()].findLast(({ pod: { metadata } }) => metadata.namespace === namespace && metadata.name === name);
    return { worker, number: (key: string) => Number(searchParams.get(key)) };
  };
  const server = createServer(selfSigned(), (request, response) => {
    const { worker, number } = parse(request);
    const lines = worker?.log()?.split(/(?<=\n)/);
    if (lines === undefined) response.writeHead(400).end('container is waiting to start');
    else response.end(lines.slice(-number('tailLines')).join(''));
  });
  new WebSocketServer({ server }).on('connection', (socket, request) => {
    const { worker, number } = parse(request);
    if (worker === undefined) socket.terminate();
    else forwardPort(socket, worker.host, number('port'));
  });
  return server.listen(0, '127.0.0.1');
}

export async function startKubelets(plane: ControlPlane, sharedMounts: readonly Mount[] = []): Promise<Kubelets> {
  const { api } = plane;
  const network = await openNetwork();
  const workers = new Map<string, PodWorker>();
  const freeHosts: LabHost[] = [];
  const relays: TcpServer[] = [];
  const server = serveKubeletApi(workers);
  await once(server, 'listening');
  const nodes = await Promise.all(ZONES.map((zone) => registerNode(api, zone, (server.address() as AddressInfo).port)));
  const renewal = setInterval(() => {
    for (const name of nodes) api.request('PATCH', `${LEASES}/${name}`, leaseOf(name)).catch(() => {});
  }, LEASE_RENEWAL_MS);
  let isStopped = false;

  const addHost = async (): Promise<LabHost> => {
    const host = await network.addHost();
    host.run(['ip', 'route', 'add', 'default', 'via', network.hub.address]);
    return host;
  };
  const onChange = async (type: string, pod: Pod): Promise<void> => {
    const { uid, deletionTimestamp, deletionGracePeriodSeconds = 0 } = pod.metadata;
    if (type !== 'DELETED' && pod.status.phase === 'Pending' && !workers.has(uid))
      workers.set(uid, new PodWorker(plane, pod, freeHosts.shift() ?? (await addHost()), sharedMounts));
    const worker = workers.get(uid);
    if (worker === undefined || (type !== 'DELETED' && deletionTimestamp === undefined)) return;
    void worker.stop(type === 'DELETED' ? 0 : deletionGracePeriodSeconds * 1000).then(async () => {
      await worker.remove();
      if (type === 'DELETED' && workers.delete(uid)) freeHosts.push(worker.host);
    });
  };
  const watchPods = async (): Promise<void> => {
    while (!isStopped)
      for await (const { type, object } of api.watch<Pod>('/api/v1/pods?fieldSelector=spec.nodeName!='))
        if (!isStopped && type !== 'ERROR') await onChange(type, object);
  };
  watchPods().catch((error) => {
    if (!isStopped) throw error;
  });
  return {
    async expose(port) {
      relays.push(await relayFrom(network.hub, network.hub.address, port));
      return `${network.hub.address}:${port}`;
    },
    async stop() {
      isStopped = true;
      clearInterval(renewal);
      await Promise.all([...workers.values()].map((worker) => worker.stop(0)));
      for (const each of [server, ...relays]) each.close();
      server.closeAllConnections();
      network.close();
    },
  };
}
