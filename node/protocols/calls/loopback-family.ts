// Chooses the address family for calls to `localhost`. Media sockets cannot fail over to another family, and although
// the system prefers ::1, most servers listen on IPv4 only.

import { readFile } from 'node:fs/promises';

const TABLES = { 4: ['tcp', 'udp'], 6: ['tcp6', 'udp6'] } as const;

/** Returns false on systems without Linux's socket tables. */
async function hasListener(family: 4 | 6, port: number): Promise<boolean> {
  const hexPort = port.toString(16).padStart(4, '0');
  const socketWithoutPeer = new RegExp(`:${hexPort} 0+:0000 `, 'i');
  const tables = await Promise.all(TABLES[family].map((name) => readFile(`/proc/net/${name}`, 'latin1').catch(() => '')));
  return tables.some((table) => socketWithoutPeer.test(table));
}

export async function loopbackFamilyFor(port: number): Promise<4 | 6> {
  const isIpv6Only = (await hasListener(6, port)) && !(await hasListener(4, port));
  return isIpv6Only ? 6 : 4;
}
