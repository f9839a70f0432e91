// Starts a real Kubernetes control plane on loopback: etcd, the API server with RBAC, the controller manager and the
// scheduler. Its processes die with the caller at the latest. It has no nodes until kubelet.ts adds them.

import { type ChildProcess, spawn } from 'node:child_process';
import { generateKeyPairSync, randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { childEnvironment } from '../../../node/adapters/environment.ts';
import { selfSigned } from '../../self-signed.ts';
import { freePort } from '../ports.ts';
import { type Api, connectApi, pollFor } from './api.ts';

export const CONTROL_PLANE_PROGRAMS = ['etcd', 'kube-apiserver', 'kube-controller-manager', 'kube-scheduler', 'setpriv'] as const;
/** The name of the only context in every kubeconfig file of the lab. */
export const CONTEXT = 'lab';
/** The address of the Service `kubernetes`. If the API server listens on its port 443, pods reach it without kube-proxy. */
export const API_SERVICE_ADDRESS = '10.96.0.1';

export interface ControlPlane {
  readonly folder: string;
  readonly server: string;
  readonly ca: string;
  /** A client with the administrator's rights. */
  readonly api: Api;
  /** Path of the administrator's kubeconfig file. */
  readonly kubeconfig: string;
  /** Creates a namespace, and waits until it admits pods. */
  createNamespace(name: string): Promise<void>;
  /** Creates the service account `name`, binds it to a Role with these rules, and returns the path of its kubeconfig file. */
  createUser(namespace: string, name: string, rules: readonly object[]): Promise<string>;
  stop(): Promise<void>;
}

const CONTROLLERS = [
  'job',
  'ttl-after-finished',
  'garbagecollector',
  'podgc',
  'namespace',
  'serviceaccount',
  'root-ca-cert-publisher',
  'resourcequota',
  'disruption',
  'daemonset',
  'deployment',
  'replicaset',
  // Removes the taint not-ready, which every new Node has.
  'nodelifecycle',
];
const API_SERVER_FLAGS = {
  'endpoint-reconciler-type': 'none',
  'authorization-mode': 'RBAC',
  'allow-privileged': true,
  'service-account-issuer': 'https://kubernetes.default.svc',
  'service-cluster-ip-range': '10.96.0.0/24',
  'kubelet-preferred-address-types': 'InternalIP',
};
const RBAC = 'rbac.authorization.k8s.io';

function kubeconfigText(server: string, ca: string, token: string, namespace: string): string {
  return JSON.stringify({
    apiVersion: 'v1',
    kind: 'Config',
    'current-context': CONTEXT,
    clusters: [{ name: CONTEXT, cluster: { server, 'certificate-authority-data': Buffer.from(ca).toString('base64') } }],
    users: [{ name: CONTEXT, user: { token } }],
    contexts: [{ name: CONTEXT, context: { cluster: CONTEXT, user: CONTEXT, namespace } }],
  });
}

/** Returns a token of the service account. */
export async function requestToken(api: Api, namespace: string, name: string): Promise<string> {
  const path = `/api/v1/namespaces/${namespace}/serviceaccounts/${name}/token`;
  return (await api.request<{ status: { token: string } }>('POST', path, { spec: { expirationSeconds: 86_400 } })).status.token;
}

async function bindRole(api: Api, namespace: string, name: string, rules: readonly object[]): Promise<void> {
  const metadata = { name };
  await api.request('POST', `/api/v1/namespaces/${namespace}/serviceaccounts`, { metadata });
  await api.request('POST', `/apis/${RBAC}/v1/namespaces/${namespace}/roles`, { metadata, rules });
  await api.request('POST', `/apis/${RBAC}/v1/namespaces/${namespace}/rolebindings`, {
    metadata,
    roleRef: { apiGroup: RBAC, kind: 'Role', name },
    subjects: [{ kind: 'ServiceAccount', name, namespace }],
  });
}

const succeeds = (request: Promise<unknown>): Promise<boolean> =>
  request.then(
    () => true,
    () => false,
  );

export async function startControlPlane(address = '127.0.0.1', port?: number): Promise<ControlPlane> {
  const folder = mkdtempSync(join(tmpdir(), 'quilt-kubernetes-'));
  const write = (name: string, content: string): string => {
    writeFileSync(join(folder, name), content, { mode: 0o600 });
    return join(folder, name);
  };
  const [etcdPort, peerPort, apiPort] = [await freePort(), await freePort(), port ?? (await freePort())];
  const [etcd, server, token] = [`http://127.0.0.1:${etcdPort}`, `https://${address}:${apiPort}`, randomUUID()];
  const { key, cert: ca } = selfSigned(address);
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const signingKey = write('accounts.key', privateKey.export({ type: 'sec1', format: 'pem' }).toString());
  const kubeconfig = write('admin.kubeconfig', kubeconfigText(server, ca, token, 'default'));
  const [caFile, keyFile] = [write('ca.crt', ca), write('server.key', key)];
  const api = connectApi(server, ca, token);
  const children = new Map<string, ChildProcess>();
  const start = (program: string, flags: Record<string, unknown>): void => {
    const log = openSync(join(folder, `${program}.log`), 'w');
    const args = Object.entries(flags).map(([name, value]) => `--${name}=${value}`);
    // With their small heaps, these programs would collect garbage very often.
    const env = childEnvironment({ GOGC: '300' });
    children.set(program, spawn('setpriv', ['--pdeathsig', 'KILL', program, ...args], { env, stdio: ['ignore', log, log] }));
  };
  const waitFor = (path: string): Promise<boolean> =>
    pollFor(path, () => {
      for (const [program, { exitCode }] of children) {
        if (exitCode !== null) throw new Error(`${program} exited: ${readFileSync(join(folder, `${program}.log`), 'utf8').slice(-2000)}`);
      }
      return succeeds(api.request('GET', path));
    });
  const plane: ControlPlane = {
    folder,
    server,
    ca,
    api,
    kubeconfig,
    async createNamespace(name) {
      await api.request('POST', '/api/v1/namespaces', { metadata: { name } });
      await waitFor(`/api/v1/namespaces/${name}/serviceaccounts/default`);
    },
    async createUser(namespace, name, rules) {
      await bindRole(api, namespace, name, rules);
      return write(`${namespace}.${name}.kubeconfig`, kubeconfigText(server, ca, await requestToken(api, namespace, name), namespace));
    },
    async stop() {
      api.close();
      await Promise.all([...children.values()].map((child) => child.kill('SIGKILL') && once(child, 'exit')));
      rmSync(folder, { recursive: true, force: true });
    },
  };
  try {
    start('etcd', {
      'data-dir': join(folder, 'etcd'),
      'listen-client-urls': etcd,
      'advertise-client-urls': etcd,
      'listen-peer-urls': `http://127.0.0.1:${peerPort}`,
      'unsafe-no-fsync': true,
    });
    start('kube-apiserver', {
      ...API_SERVER_FLAGS,
      'etcd-servers': etcd,
      'bind-address': address,
      'advertise-address': address,
      'secure-port': apiPort,
      'tls-cert-file': caFile,
      'tls-private-key-file': keyFile,
      'kubelet-client-certificate': caFile,
      'kubelet-client-key': keyFile,
      'token-auth-file': write('tokens.csv', `${token},admin,admin,system:masters\n`),
      'service-account-key-file': signingKey,
      'service-account-signing-key-file': signingKey,
    });
    await waitFor('/readyz');
    const client = { kubeconfig, 'leader-elect': false, 'secure-port': 0 };
    start('kube-controller-manager', { ...client, controllers: CONTROLLERS.join(), 'root-ca-file': caFile });
    start('kube-scheduler', client);
    await waitFor('/api/v1/namespaces/default/serviceaccounts/default');
    return plane;
  } catch (error) {
    await plane.stop();
    throw error;
  }
}
