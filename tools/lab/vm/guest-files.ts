// The guest's configuration, by path. Debian's defaults apply to everything else.

import { API_SERVICE_ADDRESS } from '../kubernetes/control-plane.ts';
import { GUEST, OPERATOR, POD_NETWORK, REGISTRY } from './addresses.ts';

const UNITS = 'etc/systemd/system';
const CRI = 'plugins."io.containerd.grpc.v1.cri"';

export const GUEST_FILES: Readonly<Record<string, string>> = {
  'etc/hostname': 'guest',
  'etc/hosts': `127.0.0.1 localhost\n${GUEST} guest`,
  'etc/resolv.conf': '',
  'etc/fstab': '/dev/vdb /srv/data ext4 defaults 0 0',
  'etc/systemd/network/eth0.network': `[Match]
Name=eth0
[Network]
Address=${GUEST}/24
LinkLocalAddressing=no
IPv6AcceptRA=no
[Route]
Destination=${API_SERVICE_ADDRESS}/32
Gateway=${OPERATOR}`,
  [`${UNITS}/nginx.service.d/lab.conf`]: '[Service]\nMemoryMax=100M\nCPUQuota=50%',
  // Each fault starts a Node process, and compiling it takes seconds under emulation.
  [`${UNITS}/quilt-swarm-agent.service.d/lab.conf`]: '[Service]\nEnvironment=NODE_COMPILE_CACHE=/var/cache/node',
  // The cases write to the disk from this unit's cgroup. It is not enabled, so only healing starts it after a reboot.
  [`${UNITS}/writer.service`]: '[Service]\nExecStart=/bin/sleep infinity\nIOAccounting=yes',
  [`${UNITS}/kubelet.service`]: `[Unit]
Wants=containerd.service
After=containerd.service
[Service]
ExecStart=/usr/local/bin/kubelet --config /etc/kubernetes/kubelet.json --kubeconfig /etc/kubernetes/kubeconfig --node-ip ${GUEST}`,
  'etc/docker/daemon.json': JSON.stringify({ bip: '10.77.2.1/24', dns: [OPERATOR], 'insecure-registries': [REGISTRY] }),
  'etc/containerd/config.toml': `version = 2
[${CRI}]
sandbox_image = "${REGISTRY}/pause"
cni.bin_dir = "/usr/lib/cni"
registry.config_path = "/etc/containerd/certs.d"
[${CRI}.containerd.runtimes.runc]
runtime_type = "io.containerd.runc.v2"
options.SystemdCgroup = true`,
  [`etc/containerd/certs.d/${REGISTRY}/hosts.toml`]: `server = "http://${REGISTRY}"\n[host."http://${REGISTRY}"]`,
  'etc/kubernetes/kubelet.json': JSON.stringify({
    apiVersion: 'kubelet.config.k8s.io/v1beta1',
    kind: 'KubeletConfiguration',
    cgroupDriver: 'systemd',
    authentication: { x509: { clientCAFile: '/etc/kubernetes/ca.crt' }, webhook: { enabled: false } },
    authorization: { mode: 'AlwaysAllow' },
    makeIPTablesUtilChains: false,
    runtimeRequestTimeout: '10m',
  }),
  'etc/cni/net.d/10-lab.conflist': JSON.stringify({
    cniVersion: '1.0.0',
    name: 'lab',
    plugins: [{ type: 'bridge', isGateway: true, ipam: { type: 'host-local', subnet: POD_NETWORK, routes: [{ dst: `${OPERATOR}/32` }] } }],
  }),
};
