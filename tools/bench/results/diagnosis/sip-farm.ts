// Runs Kamailio as a proxy that spreads calls at random over four minimal backends. The dialed user, CLUE-ADDRESS, selects
// how the backends identify themselves when they fail, and which of them is bad.

import { createSocket, type Socket } from 'node:dgram';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { crc32 } from 'node:zlib';
import { startDaemon, whenReady } from '../../../lab/daemon.ts';
import { freePort, isUdpPortTaken } from '../../../lab/ports.ts';

export const BACKENDS = ['127.0.0.2', '127.0.0.3', '127.0.0.4', '127.0.0.5'] as const;
export const CLUES = ['server', 'warning', 'ringing'] as const;
/** The failure rates of the bad backend, of the others, and of all if the address is `none`. */
const FAILURE_RATE = { bad: 0.5, other: 0.005, even: 0.1 } as const;

/** With the clue `proxy`, Kamailio itself rejects a tenth of the calls. */
const configuration = (port: number): string => `#!KAMAILIO
children=1
disable_tcp=yes
listen=udp:127.0.0.1:${port}
${['tm', 'sl', 'rr', 'pv', 'siputils', 'cfgutils'].map((name) => `loadmodule "${name}.so"`).join('\n')}
request_route {
    t_check_trans();
    if (has_totag()) { if (uri != myself && loose_route()) t_relay(); exit; }
    if ($rU =~ "^proxy" && ($RANDOM mod 10) == 0) { sl_send_reply("500", "Overloaded"); exit; }
    record_route();
    $var(backend) = 2 + ($RANDOM mod 4);
    $du = "sip:127.0.0." + $var(backend) + ":${port}";
    t_relay();
}
`;

function responsesTo(request: string, address: string, port: number): string[] {
  if (request.startsWith('ACK')) return [];
  const [, clue, bad] = /^INVITE sip:(\w+)-([\w.]+)@/.exec(request) ?? [];
  const copied = request.match(/^(Via|Record-Route|From|To|Call-ID|CSeq):.*/gim) ?? [];
  const common = copied.map((line) => (/^To:(?!.*;tag=)/.test(line) ? `${line};tag=backend` : line));
  if (clue === 'server' || clue === 'proxy') common.push(`Server: bridge at ${address}`);
  const response = (status: string, lines: readonly string[] = [], body = ''): string =>
    [`SIP/2.0 ${status}`, ...common, ...lines, `Content-Length: ${body.length}`, '', body].join('\r\n');
  if (clue === undefined) return [response('200 OK')];

  const contact = `Contact: <sip:${address}:${port}>`;
  const ringing = clue === 'ringing' ? [response('180 Ringing', [contact])] : [];
  const failureRate = FAILURE_RATE[bad === address ? 'bad' : bad === 'none' && clue !== 'proxy' ? 'even' : 'other'];
  // A retransmitted request gets the same response.
  if (crc32(request) / 2 ** 32 < failureRate)
    return [...ringing, response('500 Server Internal Error', clue === 'warning' ? [`Warning: 399 ${address} "No resources"`] : [])];
  const sdp = `v=0\r\no=- 1 1 IN IP4 ${address}\r\ns=-\r\nc=IN IP4 ${address}\r\nt=0 0\r\nm=audio ${port} RTP/AVP 0\r\na=inactive\r\n`;
  return [...ringing, response('200 OK', [contact, 'Content-Type: application/sdp'], sdp)];
}

async function startBackend(address: string, port: number): Promise<Socket> {
  const socket = createSocket('udp4', (bytes, from) => {
    for (const response of responsesTo(bytes.toString(), address, port)) socket.send(response, from.port, from.address);
  });
  await once(socket.bind(port, address), 'listening');
  return socket;
}

/** `work` gets the proxy's port on 127.0.0.1. */
export async function withSipFarm<T>(folder: string, work: (port: number) => Promise<T>): Promise<T> {
  const port = await freePort();
  const file = join(folder, 'kamailio.cfg');
  writeFileSync(file, configuration(port));
  const kamailio = startDaemon('kamailio', ['-f', file, '-DD', '-E', '-m', '256', '-w', folder, '-P', join(folder, 'kamailio.pid')]);
  const sockets: Socket[] = [];
  try {
    await whenReady(kamailio, () => isUdpPortTaken(port));
    for (const address of BACKENDS) sockets.push(await startBackend(address, port));
    return await work(port);
  } finally {
    for (const socket of sockets) socket.close();
    await kamailio.stop();
  }
}
