// The systemd unit and the Kubernetes DaemonSet that keep an agent running. `args` are the arguments of `agent`.

import { stringify } from 'yaml';

/** Quotes a word for ExecStart, in which % and $ are special even between quotes (systemd.service(5)). */
const unitWord = (word: string): string => (/^[\w./:=@-]+$/.test(word) ? word : JSON.stringify(word).replace(/[%$]/g, '$&$&'));

const libraryPathLine = (path?: string): string => (path === undefined ? '' : `Environment=${unitWord(`LD_LIBRARY_PATH=${path}`)}\n`);

export const systemdUnit = (program: readonly string[], args: readonly string[], libraryPath?: string): string => `[Unit]
Description=quilt-swarm agent
Wants=network-online.target
After=network-online.target

[Service]
${libraryPathLine(libraryPath)}ExecStart=${[...program, 'agent', ...args].map(unitWord).join(' ')}
Restart=always
RestartSec=2
# The scout, its watchdogs and keepers heal this host, and must outlive the agent. So must the services that they restart.
KillMode=process
OOMPolicy=continue
# Do not add User= or a sandbox such as PrivateTmp=: faults would apply inside it, and keepers could not leave this unit.

[Install]
WantedBy=multi-user.target`;

const NAME = 'quilt-swarm-agent';
const STATE_PATH = '/var/lib/quilt-swarm';
const CONFIG_PATH = '/etc/quilt-swarm';

/** Returns a service account without permissions, a ConfigMap with the text of the scout file, and the DaemonSet. */
export function daemonSetManifest(image: string, args: readonly string[], scoutFileText: string): string {
  const labels = { 'app.kubernetes.io/name': NAME };
  const container = {
    name: 'agent',
    image,
    args: ['agent', '--allow', `${CONFIG_PATH}/scout.yaml`, '--label', 'host=$(NODE_NAME)', ...args],
    env: [{ name: 'NODE_NAME', valueFrom: { fieldRef: { fieldPath: 'spec.nodeName' } } }],
    // Faults act on the node's processes and network, and the image's default user is not root.
    securityContext: { privileged: true, runAsUser: 0, runAsGroup: 0 },
    // A memory limit would let the kernel kill the watchdog.
    resources: { requests: { cpu: '50m', memory: '256Mi' } },
    volumeMounts: [
      { name: 'state', mountPath: STATE_PATH },
      { name: 'config', mountPath: CONFIG_PATH, readOnly: true },
    ],
  };
  const pod = {
    hostNetwork: true,
    hostPID: true,
    dnsPolicy: 'ClusterFirstWithHostNet',
    serviceAccountName: NAME,
    nodeSelector: { 'kubernetes.io/os': 'linux' },
    terminationGracePeriodSeconds: 120,
    containers: [container],
    volumes: [
      // The fault journal must survive the pod, so that its successor can heal the node.
      { name: 'state', hostPath: { path: STATE_PATH, type: 'DirectoryOrCreate' } },
      { name: 'config', configMap: { name: NAME } },
    ],
  };
  const metadata = { name: NAME, labels };
  const objects = [
    { apiVersion: 'v1', kind: 'ServiceAccount', metadata },
    { apiVersion: 'v1', kind: 'ConfigMap', metadata, data: { 'scout.yaml': scoutFileText } },
    {
      apiVersion: 'apps/v1',
      kind: 'DaemonSet',
      metadata,
      spec: { selector: { matchLabels: labels }, template: { metadata: { labels }, spec: pod } },
    },
  ];
  return objects
    .map((object) => stringify(object, { aliasDuplicateObjects: false }))
    .join('---\n')
    .trimEnd();
}
