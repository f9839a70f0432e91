// Joins the mocks of EC2, GCE and Rackspace Flex to simulated provider networks. Each instance of a mock gets a machine with the
// addresses that the API reports, which runs the boot script from its user data. The rest of cloud-init, with the kill timer and
// the self-deletion, is left to boot.test.ts. The launcher's machine is behind the NAT of an office by default.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { onTestFinished, vi } from 'vitest';
import { BOOT_FOLDER } from '../../../bootstrap/kill-timer.ts';
import { wallNowMs } from '../../../node/adapters/clock.ts';
import { KEY_ID, startFakeEc2 } from './ec2.ts';
import { wireInstance } from './ec2-actions.ts';
import { MACHINE_TYPES, type Region } from './ec2-region.ts';
import { text } from './ec2-wire.ts';
import { startFakeGoogle } from './gce.ts';
import type { GoogleProject } from './gce-project.ts';
import { startFakeOpenStack } from './openstack.ts';
import { environmentOf } from './openstack-harness.ts';
import type { FakeProject } from './openstack-project.ts';
import type { Namespace, ProviderMachine, ProviderNetworks } from './provider-networks.ts';

interface MockInstance {
  readonly provider: string;
  readonly privateAddress: string;
  readonly publicAddress: string | undefined;
  readonly userData: string;
  readonly isArm64?: boolean;
  /** Tells the mock that the instance has powered off. */
  readonly onPowerOff?: () => void;
}

export interface BootedInstance extends ProviderMachine {
  readonly provider: string;
  readonly folder: string;
  readonly isCommittee: boolean;
  publicAddress?: string;
}

const TICK_MS = 200;
/** The clocks of the mocks run fast, to shorten the providers' delays. */
const SPEEDUP = { ec2: 30, others: 3 };

const decode = (base64: unknown): string => Buffer.from(String(base64), 'base64').toString();

const listInstances = (aws: Region, gce: GoogleProject, flex: FakeProject): MockInstance[] => [
  ...aws.alive().map((instance) => ({
    provider: 'aws',
    privateAddress: text(wireInstance(aws, instance), 'privateIpAddress'),
    publicAddress: wireInstance(aws, instance).ipAddress as string | undefined,
    userData: decode(instance.request.UserData),
    isArm64: MACHINE_TYPES[text(instance.request, 'InstanceType')]?.architecture === 'arm64',
    onPowerOff: () => aws.end(instance),
  })),
  ...[...gce.machines.values()].map(({ body, lastOctet }) => ({
    provider: 'gce',
    privateAddress: `10.0.0.${lastOctet}`,
    publicAddress: `198.51.100.${lastOctet}`,
    userData: (body.metadata as { items: { value: string }[] }).items[0]?.value ?? '',
  })),
  ...flex.listedServers().map((server) => ({
    provider: 'rackspace',
    privateAddress: server.address,
    publicAddress: [...flex.floating.values()].find(({ portId }) => portId === `port-${server.id}`)?.address,
    userData: decode(server.body.user_data),
    onPowerOff: () => Object.assign(server, { isStopped: true }),
  })),
];

/** Returns the prefix of a command that runs on an emulated Arm machine. */
const asArm64 = (folder: string): string[] => [
  'env',
  ...['QEMU', 'QEMU_LD_PREFIX'].map((name) => `${name}=${process.env[name] ?? ''}`),
  join(import.meta.dirname, '../../../tools/lab/as-arm64.sh'),
  folder,
];

/** The machine shares this computer's kernel and files, so its script gets a folder and a console of its own, and cannot power off. */
function boot(
  networks: ProviderNetworks,
  folder: string,
  { provider, privateAddress, userData, isArm64, onPowerOff }: MockInstance,
): BootedInstance {
  const config = JSON.parse(/#cloud-config\n(.*?\n\})/s.exec(userData)?.[1] ?? '') as { write_files: [{ content: string }] };
  const script = config.write_files[0].content.replaceAll(BOOT_FOLDER, folder).replaceAll('/dev/console', '/dev/null');
  const machine = networks.addMachine(provider, privateAddress);
  mkdirSync(folder);
  const env = { PATH: process.env.PATH, HOME: folder };
  const shell = [...machine.exec, ...(isArm64 ? asArm64(folder) : []), 'sh'];
  const child = spawn('ip', [...shell, '-c', `poweroff() { :; }; sync() { :; }\n${script}`], { env, stdio: 'ignore' });
  child.once('exit', () => onPowerOff?.());
  return { ...machine, provider, folder, isCommittee: script.includes('--as-seed') };
}

const FORWARDER = `for (const port of process.argv.slice(1))
  net.createServer((client) => stream.pipeline(client, net.connect('./api-' + port), client, () => {})).listen(port, '127.0.0.1');
setImmediate(() => console.log('listening'));`;

/** Makes loopback servers of this process available at the same URLs in a namespace, through Unix sockets. */
async function forwardInto(namespace: Namespace, folder: string, urls: readonly string[]): Promise<void> {
  const ports = urls.map((url) => new URL(url).port);
  for (const port of ports) {
    const server = createServer((client) => pipeline(client, connect(Number(port), '127.0.0.1'), client, () => {}));
    await once(server.listen(join(folder, `api-${port}`)), 'listening');
    onTestFinished(() => void server.close());
  }
  await once(spawn('ip', [...namespace.exec, process.execPath, '-e', FORWARDER, ...ports], { cwd: folder }).stdout, 'data');
}

/** The mocks stop when the test finishes. */
export async function startNetworkedClouds(networks: ProviderNetworks, folder: string, laptopNetwork = 'office') {
  const [ec2, google, flex] = await Promise.all([startFakeEc2(), startFakeGoogle(), startFakeOpenStack('flex')]);
  // The launcher is another process, and has the real time.
  vi.useRealTimers();
  google.project.onTime = () => {};
  google.login('person');
  ec2.dateBy(wallNowMs);
  flex.project.nowMs = wallNowMs();
  const aws = ec2.region('us-east-1');
  aws.bootMs = 0;
  const instances = new Map<string, BootedInstance>();
  const ticker = setInterval(() => {
    ec2.advance(TICK_MS * SPEEDUP.ec2);
    google.project.advance(TICK_MS * SPEEDUP.others);
    flex.project.nowMs += TICK_MS * SPEEDUP.others;
    for (const listed of listInstances(aws, google.project, flex.project)) {
      const name = `${listed.provider}-${listed.privateAddress}`;
      const instance = instances.get(name) ?? boot(networks, join(folder, name), listed);
      instances.set(name, instance);
      if (listed.publicAddress === undefined || instance.publicAddress !== undefined) continue;
      instance.publicAddress = listed.publicAddress;
      instance.attachPublicAddress(listed.publicAddress);
    }
  }, TICK_MS);
  onTestFinished(async () => {
    clearInterval(ticker);
    await Promise.all([ec2.close(), google.close(), flex.close()]);
  });
  const laptop = networks.addMachine(laptopNetwork, '10.200.0.2');
  await forwardInto(laptop, folder, [ec2.url, google.url, flex.url]);
  const awsLogin = { AWS_ACCESS_KEY_ID: KEY_ID, AWS_SECRET_ACCESS_KEY: 'not-a-secret', AWS_EC2_METADATA_DISABLED: 'true' };
  return {
    laptop,
    aws,
    /** Holds only endpoints and credentials. */
    environment: { AWS_ENDPOINT_URL: ec2.url, ...awsLogin, ...google.environment, ...environmentOf(flex) },
    instances: () => [...instances.values()],
    leftovers: () => [
      ...aws.leftovers(),
      ...google.project.machines.keys(),
      ...google.project.firewalls.keys(),
      ...flex.project.leftovers(),
    ],
  };
}
