// Mocks of a container runtime and a cluster. The runtime's replies are those of Podman 4.3, without the fields
// that a scout does not read.

import { once } from 'node:events';
import { createServer } from 'node:http';
import { onTestFinished } from 'vitest';
import { ok } from '../../../node/base/errors.ts';
import type { Cluster, ContainerAccess, Pod } from '../../../node/faults/scout/containers/kubernetes-api.ts';

export interface MockContainer {
  readonly id: string;
  readonly name: string;
  readonly labels?: Record<string, string>;
  readonly isAutoRemoved?: boolean;
  readonly hostConfig?: object;
  /** Survives every signal except SIGKILL. */
  readonly isStubborn?: boolean;
  status: string;
  starts: number;
}

export const mockContainer = (digit: string, name: string, more: Partial<MockContainer> = {}): MockContainer => ({
  id: digit.repeat(64),
  name,
  status: 'running',
  starts: 1,
  ...more,
});

const improper = (text: string): [number, object] => [
  500,
  { cause: 'container state improper', message: `${text}: container state improper`, response: 500 },
];

function replyOf(container: MockContainer, command: string): [number, object?] {
  const { id, status, starts } = container;
  if (command === 'json') {
    const State = { Status: status, StartedAt: `2026-12-26T21:16:4${starts}.781593972Z` };
    return [
      200,
      { Id: id, State, Config: { StopSignal: '3' }, HostConfig: { AutoRemove: container.isAutoRemoved === true, ...container.hostConfig } },
    ];
  }
  if (command === 'pause' && status === 'paused') return improper(`"${id}" is already paused`);
  if (command === 'unpause' && status !== 'paused') return improper(`"${id}" is not paused, can't unpause`);
  if (command.startsWith('kill') && status === 'exited') return improper(`can only kill running containers. ${id} is in state exited`);
  if (command === 'start' && status === 'running') return [304];
  if (command === 'start') container.starts++;
  if (!command.startsWith('kill')) container.status = command === 'pause' ? 'paused' : 'running';
  else if (!container.isStubborn || command.endsWith('SIGKILL')) container.status = 'exited';
  return [204];
}

/** Serves until the test ends. Returns the commands that it receives, such as "db pause". */
export async function serveRuntime(socket: string, containers: readonly MockContainer[]): Promise<string[]> {
  const commands: string[] = [];
  const server = createServer(({ url = '', method }, response) => {
    const [, , id, command = ''] = url.split('/');
    const container = containers.find((each) => each.id === id);
    if (method === 'POST') commands.push(`${container?.name} ${command}`);
    const list = containers.map((each) => ({ Id: each.id, Names: [`/${each.name}`], Labels: each.labels ?? null, State: each.status }));
    const missing = { cause: 'no such container', message: `no container with name or ID "${id}" found: no such container`, response: 404 };
    const [code, body] = id === 'json?all=true' ? [200, list] : container === undefined ? [404, missing] : replyOf(container, command);
    response.writeHead(code).end(JSON.stringify(body));
  });
  await once(server.listen(socket), 'listening');
  onTestFinished(() => void server.close());
  return commands;
}

export const mockPod = (name: string, { isReady = true, owner = 'ReplicaSet', containerId = '' } = {}): Pod => ({
  metadata: { name, namespace: 'shop', uid: `uid-of-${name}`, ownerReferences: owner === '' ? [] : [{ kind: owner, controller: true }] },
  spec: {},
  status: {
    phase: 'Running',
    conditions: [{ type: 'Ready', status: isReady ? 'True' : 'False' }],
    containerStatuses: [{ name: 'main', containerID: `containerd://${containerId}` }],
  },
});

/** Every selector matches all of `pods`, and every other request succeeds without an effect. */
export function mockCluster(pods: readonly Pod[]): ContainerAccess {
  const request = async () => ({ ok: true, value: { items: pods } });
  const cluster = { context: 'mock', namespace: 'shop', server: 'https://cluster.invalid', request } as Cluster;
  return { dockerHost: 'tcp://runtime.invalid', openCluster: async () => ok(cluster) };
}
