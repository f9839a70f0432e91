// UDP sockets for the video lab, whose delayed packets can outlive them.

import { createSocket, type Socket } from 'node:dgram';
import { once } from 'node:events';

export interface LabSocket extends Socket {
  /** Sends nothing if the socket has closed by then. */
  sendAfter(delayMs: number, packet: Uint8Array, port: number, host?: string): void;
}

export async function openSocket(address = '127.0.0.1'): Promise<LabSocket> {
  // All hosts are addresses, and the default lookup would cost each packet a further callback.
  const socket = createSocket({ type: 'udp4', lookup: (host, _options, onAddress) => onAddress(null, host, 4) });
  const listening = once(socket, 'listening');
  socket.bind(0, address);
  await listening;
  let isOpen = true;
  socket.on('error', () => {}).on('close', () => (isOpen = false));
  const sendAfter: LabSocket['sendAfter'] = (delayMs, packet, port, host = address) => {
    if (delayMs > 0) setTimeout(() => sendAfter(0, packet, port, host), delayMs).unref();
    else if (isOpen) socket.send(packet, port, host);
  };
  return Object.assign(socket, { sendAfter });
}
