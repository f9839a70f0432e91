// Starts and stops QEMU. Its process is all that holds the lab's network namespace and the changes to the disks, so
// nothing remains when it ends. It uses software emulation, which also works inside another virtual machine.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { CACHE_FOLDER } from '../boot/debian.ts';
import { pollFor } from '../kubernetes/api.ts';
import { API_SERVICE_ADDRESS } from '../kubernetes/control-plane.ts';
import { GUEST, OPERATOR, POD_NETWORK } from './addresses.ts';
import { runStep } from './commands.ts';

/** Holds the build of quilt-swarm, the logs and QEMU's PID file. */
export const LAB_FOLDER = join(CACHE_FOLDER, 'vm');

const PID_FILE = join(LAB_FOLDER, 'qemu.pid');
/** With `norandmaps`, QEMU can reuse the code that it has translated for an earlier process. */
const KERNEL_OPTIONS =
  'root=/dev/vda rw console=ttyS0 net.ifnames=0 norandmaps mitigations=off tsc=reliable no_timer_check init_on_alloc=0 apparmor=0 quiet';
const NETWORK_SCRIPT = `ip link set lo up
ip tuntap add tap0 mode tap
ip address add ${OPERATOR}/24 dev tap0
ip address add ${API_SERVICE_ADDRESS}/32 dev lo
ip link set tap0 up
ip route add ${POD_NETWORK} via ${GUEST}
exec "$@"`;

/** Returns the running QEMU, if there is one. */
export function findMachine(): { readonly pid: number; readonly commandLine: string } | undefined {
  try {
    const pid = Number(readFileSync(PID_FILE, 'utf8'));
    const commandLine = readFileSync(`/proc/${pid}/cmdline`, 'utf8');
    return commandLine.includes(PID_FILE) ? { pid, commandLine } : undefined;
  } catch {
    return undefined;
  }
}

/** Returns as soon as the guest has begun to boot. Both arguments are folders of disks.ts. */
export function startMachine(qemu: string, disks: string): void {
  const libraries = join(qemu, 'usr/lib/x86_64-linux-gnu');
  const command = [
    [join(libraries, 'ld-linux-x86-64.so.2'), '--library-path', libraries, join(qemu, 'usr/bin/qemu-system-x86_64')],
    ['-L', join(qemu, 'usr/share/qemu'), '-L', join(qemu, 'usr/share/seabios')],
    // A launch needs two pods, and each requests a core.
    ['-accel', 'tcg,tb-size=1024', '-cpu', 'Westmere', '-smp', '2', '-m', '4096'],
    ['-nodefaults', '-display', 'none', '-daemonize', '-pidfile', PID_FILE, '-serial', `file:${join(LAB_FOLDER, 'console.log')}`],
    ['-kernel', join(disks, 'vmlinuz'), '-initrd', join(disks, 'initrd.img'), '-append', KERNEL_OPTIONS],
    ...['root.img', 'data.img'].map((name) => ['-drive', `file=${join(disks, name)},format=raw,if=virtio,snapshot=on`]),
    ['-netdev', 'tap,id=net,ifname=tap0,script=no,downscript=no', '-device', 'virtio-net-pci,netdev=net,romfile='],
    ['-device', 'virtio-rng-pci'],
  ];
  runStep('unshare', '--net', 'sh', '-ec', NETWORK_SCRIPT, 'sh', ...command.flat());
}

export async function stopMachine(): Promise<void> {
  const machine = findMachine();
  if (machine !== undefined) process.kill(machine.pid);
  await pollFor('the end of QEMU', async () => findMachine() === undefined);
}
