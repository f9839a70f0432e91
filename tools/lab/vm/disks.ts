// Builds and caches what does not depend on quilt-swarm's sources: QEMU, the guest's disks, and the images of the service
// that the cases break. All of it comes from Debian 13, except the kubelet.

import { appendFileSync, copyFileSync, mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { out } from '../../../node/adapters/terminal.ts';
import { findExecutable } from '../../../node/base/programs/find-executable.ts';
import { buildOnce, cacheFolder, debianMirror } from '../boot/debian.ts';
import { GUEST } from './addresses.ts';
import { runStep } from './commands.ts';
import { GUEST_FILES } from './guest-files.ts';

const SYSTEM_OPTIONS = [
  '--variant=essential',
  '--dpkgopt=force-unsafe-io',
  ...['doc', 'man', 'locale'].map((name) => `--dpkgopt=path-exclude=/usr/share/${name}/*`),
  // A small initramfs is built and unpacked much faster.
  String.raw`--essential-hook=cd "$1" && mkdir -p etc/initramfs-tools/conf.d usr/share/initramfs-tools/modules.d &&
    echo MODULES=list >etc/initramfs-tools/conf.d/lab && printf 'virtio_pci\nvirtio_blk\next4\n' >usr/share/initramfs-tools/modules.d/lab`,
  '--include=linux-image-cloud-amd64,initramfs-tools,zstd,linux-sysctl-defaults,systemd-sysv,udev,dbus,libpam-systemd,kmod,procps,mount',
  '--include=docker.io,docker-cli,containerd,containernetworking-plugins,iproute2,nftables,redis-server,nginx,openssh-server,curl,busybox',
];
const MASKED_UNITS = [
  ...['apt-daily', 'apt-daily-upgrade', 'dpkg-db-backup', 'fstrim'].map((name) => `${name}.timer`),
  ...['systemd-firstboot', 'systemd-networkd-wait-online', 'getty@', 'serial-getty@'].map((name) => `${name}.service`),
];
const NGINX_CONFIG = 'daemon off; pid /tmp/pid; events {} http { access_log off; server { listen 80; return 200 ok; } }';
const IMAGE_COMMANDS = { web: ['/usr/sbin/nginx', '-c', '/etc/nginx.conf'], pause: ['/usr/bin/sleep', 'inf'] };

function cachedTree(name: string, options: readonly string[]): string {
  return buildOnce(cacheFolder(`vm-${name}`, options), (folder) => {
    out(`downloading the ${name} packages of Debian 13`);
    // An interrupted build must not leave this computer's /dev mounted in a folder that the next one deletes.
    runStep('unshare', '--mount', 'mmdebstrap', ...options, 'trixie', folder, debianMirror());
  });
}

/** Returns the folder of QEMU 10, which is unpacked but not installed. It boots twice as fast as Debian 12's. */
export const cachedQemu = (): string => cachedTree('qemu', ['--variant=extract', '--include=qemu-system-x86']);

function writeBelow(root: string, path: string, text: string): void {
  mkdirSync(dirname(join(root, path)), { recursive: true });
  writeFileSync(join(root, path), `${text}\n`);
}

function configureSystem(root: string, kubelet: string): void {
  for (const [path, text] of Object.entries(GUEST_FILES)) writeBelow(root, path, text);
  appendFileSync(join(root, 'etc/redis/redis.conf'), `hz 1\nbind 0.0.0.0\nprotected-mode no\n`);
  copyFileSync(kubelet, join(root, 'usr/local/bin/kubelet'));
  symlinkSync('/opt/quilt-swarm/quilt-swarm', join(root, 'usr/local/bin/quilt-swarm'));
  runStep('chroot', root, 'systemctl', 'enable', 'systemd-networkd');
  runStep('chroot', root, 'systemctl', 'disable', 'docker.service', 'docker.socket', 'containerd');
  runStep('chroot', root, 'systemctl', 'mask', ...MASKED_UNITS);
}

function createLogins(root: string, folder: string): void {
  runStep('chroot', root, 'useradd', '--create-home', '--password', '*', 'load');
  runStep('ssh-keygen', '-q', '-t', 'ed25519', '-N', '', '-C', 'lab', '-f', join(folder, 'key'));
  for (const home of ['root', 'home/load']) writeBelow(root, `${home}/.ssh/authorized_keys`, readFileSync(join(folder, 'key.pub'), 'utf8'));
  writeBelow(folder, 'known_hosts', `${GUEST} ${readFileSync(join(root, 'etc/ssh/ssh_host_ed25519_key.pub'), 'utf8')}`);
}

/** Writes OCI image layouts with the system's nginx and BusyBox. This leaves scratch files in `root`. */
function createImages(root: string, folder: string): void {
  writeBelow(root, 'image/etc/nginx.conf', NGINX_CONFIG);
  const script = `programs='/usr/sbin/nginx /usr/bin/busybox'
    cd /image
    tar -ch $programs /etc/passwd /etc/group $(ldd $programs | grep -o '/[^ :]* ' | sort -u) | tar -x
    mkdir -p tmp var/lib/nginx var/log/nginx
    ln -s busybox usr/bin/sleep
    tar -cf /image.tar .`;
  runStep('chroot', root, 'sh', '-ec', script);
  const podman = ['podman', '--root', join(root, 'storage'), '--storage-driver', 'vfs', '--events-backend', 'none'] as const;
  for (const [name, command] of Object.entries(IMAGE_COMMANDS)) {
    runStep(...podman, 'import', '--change', `CMD ${JSON.stringify(command)}`, join(root, 'image.tar'), name);
    runStep(...podman, 'save', '--format', 'oci-dir', '--uncompressed', '--output', join(folder, name), name);
  }
}

/** Returns a folder with the kernel, both disks, the SSH key and the images. */
export function cachedDisks(): string {
  const system = cachedTree('system', SYSTEM_OPTIONS);
  const kubelet = findExecutable('kubelet') ?? 'kubelet';
  const recipe = [readFileSync(import.meta.filename), JSON.stringify(GUEST_FILES), runStep(kubelet, '--version')];
  return buildOnce(cacheFolder('vm-disks', recipe), (folder) => {
    out("building the guest's disks");
    const root = join(folder, 'tree');
    runStep('cp', '--archive', system, root);
    configureSystem(root, kubelet);
    createLogins(root, folder);
    for (const name of ['vmlinuz', 'initrd.img']) copyFileSync(join(root, name), join(folder, name));
    const format = ['mke2fs', '-q', '-t', 'ext4', '-E', 'lazy_itable_init=0'] as const;
    runStep(...format, '-d', root, join(folder, 'root.img'), '12G');
    runStep(...format, join(folder, 'data.img'), '1G');
    createImages(root, folder);
    rmSync(root, { recursive: true });
  });
}
