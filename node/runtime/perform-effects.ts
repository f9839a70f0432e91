// Performs the effects of one step in the order that the core relies on: local entries are on disk before any message
// about them is sent (events.ts). If they cannot be stored, the remaining effects are skipped and the core is notified,
// which ends the node. Publishing and sending are not awaited, because the mesh preserves order per peer and
// anti-entropy repairs losses.

import type { MessageCodec } from '../core/codec/message-codec.ts';
import type { Effects, NodeReportEvent, StartEffect, StopEffect } from '../core/events.ts';
import type { Entry, Gossip, Message, NodeId } from '../core/messages.ts';
import type { RuntimeMesh, RuntimeStore } from '../core/ports.ts';

export interface PerformInit {
  readonly mesh: Pick<RuntimeMesh, 'publish' | 'send' | 'learn' | 'dial'>;
  readonly store: Pick<RuntimeStore, 'appendOwn' | 'appendReplicated'>;
  readonly codec: MessageCodec;
  /** Receives local and remote entries that joined the log, after they were passed to the store. */
  readonly onEntries: (entries: readonly Entry[]) => void;
  readonly onStart: (start: StartEffect) => void;
  readonly onStop: (stop: StopEffect) => void;
  readonly onReport: (report: NodeReportEvent) => void;
  readonly onExit: (exit: NonNullable<Effects['exit']>) => void;
  readonly onStorageFailed: (message: string) => void;
  /** Increments the named counter of a failure that is repaired elsewhere. */
  readonly count: (what: string) => void;
}

/** Below the mesh's limits for direct messages and gossip. Larger batches of entries are split. */
const MESSAGE_BYTES_MAX = 3 * 1024 * 1024;
const GOSSIP_BYTES_MAX = 120 * 1024;

export function createPerformer(init: PerformInit): (effects: Effects) => Promise<void> {
  const { mesh, store, codec } = init;

  const countFailure = (attempt: Promise<boolean>, ifRefused: string, ifRejected: string): void =>
    void attempt.then(
      (isDone) => isDone || init.count(ifRefused),
      () => init.count(ifRejected),
    );

  const send = (to: NodeId, message: Message): void => {
    const parts = message.type === 'entries' ? codec.encodeEntries(message.entries, MESSAGE_BYTES_MAX) : [codec.encodeMessage(message)];
    for (const bytes of parts) countFailure(mesh.send(to, bytes), 'send-dropped', 'send-failed');
  };

  const publish = (gossip: Gossip): void => {
    const isEntries = gossip.type === 'entries';
    const parts = isEntries ? codec.encodeEntries(gossip.entries, GOSSIP_BYTES_MAX) : [codec.encodeGossip(gossip)];
    for (const bytes of parts) countFailure(mesh.publish(isEntries ? 'entries' : 'heartbeats', bytes), 'publish-refused', 'publish-failed');
  };

  const dial = ({ peer, addresses, connect, isRelay }: Effects['dial'][number]): void => {
    mesh.learn(peer, addresses, isRelay);
    if (!connect) return;
    const isConnected = mesh.dial(peer, addresses).then(({ ok }) => ok);
    countFailure(isConnected, 'dial-failed', 'dial-failed');
  };

  /** Returns false if local entries could not be made durable. */
  const persist = async (effects: Effects): Promise<boolean> => {
    try {
      if (effects.persist.length > 0) await store.appendOwn(effects.persist);
    } catch (error) {
      init.onStorageFailed((error as Error).message);
      return false;
    }
    // The order of these on disk does not matter, and a failure surfaces at the next local entry.
    if (effects.keep.length > 0) store.appendReplicated(effects.keep).catch(() => init.count('keep-failed'));
    return true;
  };

  return async (effects) => {
    if (!(await persist(effects))) return;
    if (effects.persist.length > 0) init.onEntries(effects.persist);
    if (effects.keep.length > 0) init.onEntries(effects.keep);
    for (const gossip of effects.publish) publish(gossip);
    for (const target of effects.dial) dial(target);
    for (const { to, message } of effects.send) send(to, message);
    for (const start of effects.start) init.onStart(start);
    for (const stop of effects.stop) init.onStop(stop);
    for (const report of effects.report) init.onReport(report);
    if (effects.exit !== null) init.onExit(effects.exit);
  };
}
