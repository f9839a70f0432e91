// Relays a TCP port to this host's sshd with a delay. It replaces netem, which some kernels lack: node link-main.ts PORT ROUND_TRIP_MS

import { connect, createServer, type Socket } from 'node:net';
import { out } from '../../../../node/adapters/terminal.ts';
import { sleep } from '../../../lab/swarm-harness.ts';

const [port = 0, roundTripMs = 0] = process.argv.slice(2).map(Number);

function relay(from: Socket, to: Socket): void {
  from.on('data', (bytes) => void sleep(roundTripMs / 2).then(() => to.write(bytes)));
  from.on('close', () => void sleep(roundTripMs / 2).then(() => to.end()));
}

createServer({ noDelay: true }, async (client) => {
  client.on('error', () => {});
  // The TCP handshake takes a round trip.
  await sleep(roundTripMs);
  const server = connect({ host: '127.0.0.1', port: 22, noDelay: true }).on('error', () => {});
  relay(client, server);
  relay(server, client);
}).listen(port, () => out('listening'));
