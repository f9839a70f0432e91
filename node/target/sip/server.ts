// Starts and stops the SIP side of the target: its listener and its bridge. On stop, every call gets a BYE, and the
// responses have drainMsMax to arrive.

import { waitUntilDone } from '../clock.ts';
import type { CallComponents, CallServer } from '../dial-in.ts';
import { receiveMessage } from './agent.ts';
import { SipBridge } from './bridge.ts';
import { openTargetSipListener, serveWebSocket, type TargetSipListenerInit } from './listener.ts';

const SWEEP_MS = 1_000;

/** Rejects with the system error if the port cannot be bound. */
export async function startSip({ service, network, media, host }: CallComponents): Promise<CallServer> {
  const { clock, options } = service;
  const onMessage: TargetSipListenerInit['onMessage'] = (message, from) => receiveMessage(bridge, message, from);
  const init = { service, network, host, onMessage };
  const listener = await openTargetSipListener(init);
  service.acceptSipSocket = (webSocket, socket) => serveWebSocket(init, webSocket, socket);
  service.ports.sip = listener.port;
  const bridge = new SipBridge(service, listener, media);
  const stopSweeping = clock.every(SWEEP_MS, () => {
    bridge.transactions.sweep();
    bridge.registrar.sweep();
  });

  async function stop(): Promise<void> {
    bridge.isStopping = true;
    for (const call of bridge.calls.values()) call.hangUp('stopped', true);
    await waitUntilDone(clock, options.drainMsMax, () => bridge.transactions.pendingRequests() === 0);
    stopSweeping();
    bridge.transactions.stop();
    listener.close();
  }

  return { stop };
}
