// Hosts in network namespaces that are connected by a simulated wide area network (wan-process.ts), some of them behind
// NAT.

import { spawn } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { type LabHost, openNetwork } from '../../../lab/network.ts';
import type { WanCommand, WanInit, WanState } from './wan-process.ts';

export interface Wan {
  readonly hosts: readonly LabHost[];
  readonly targetUrl: string;
  send(command: WanCommand): Promise<WanState>;
  close(): void;
}

const TARGET_PORT = 9000;

export const publicAddressOf = (host: number): string => `10.213.0.${host + 1}`;

export async function openWan(behindNat: readonly boolean[], randomSeed: number): Promise<Wan> {
  const network = await openNetwork();
  const hosts: LabHost[] = [];
  while (hosts.length < behindNat.length) hosts.push(await network.addHost());
  const addressOf = (host: number): string => (behindNat[host] === true ? `10.213.9.${host + 1}` : publicAddressOf(host));
  const init: WanInit = {
    hosts: hosts.map(({ pid }, host) => ({ pid, address: addressOf(host), publicAddress: publicAddressOf(host) })),
    targetPort: TARGET_PORT,
    randomSeed,
  };
  const [program, ...args] = network.hub.inside;
  const script = fileURLToPath(new URL('wan-process.ts', import.meta.url));
  const child = spawn(program, [...args, process.execPath, script, JSON.stringify(init)], {
    stdio: ['ignore', 'inherit', 'inherit', 'ipc'],
  });
  const pending: PromiseWithResolvers<WanState>[] = [];
  child.on('message', (state) => pending.shift()?.resolve(state as WanState));
  child.on('exit', () => {
    for (const response of pending.splice(0)) response.reject(new Error('the WAN process has exited'));
  });
  const wan: Wan = {
    hosts,
    targetUrl: `http://${network.hub.address}:${TARGET_PORT}`,
    send(command) {
      const response = Promise.withResolvers<WanState>();
      pending.push(response);
      child.send(command, (error) => error !== null && response.reject(error));
      return response.promise;
    },
    close() {
      child.kill('SIGKILL');
      network.close();
    },
  };
  try {
    await wan.send({ type: 'state' });
    for (const [index, host] of hosts.entries()) {
      // CUBIC is the default in common machine images, and handles loss far worse than BBR.
      const route = 'route add 10.213.0.0/16 dev wan congctl cubic';
      host.run(['ip', '-batch', '-'], `address add ${addressOf(index)}/32 dev wan\nlink set wan up\n${route}\n`);
    }
    return wan;
  } catch (error) {
    wan.close();
    throw error;
  }
}
