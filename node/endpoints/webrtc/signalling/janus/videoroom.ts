// Client for the Janus VideoRoom plugin, using the multistream API of Janus 1.0. One handle joins the room, tracks its
// publishers and publishes. A second handle carries all subscriptions, and Janus sends a new offer whenever they
// change.

import { publishedKindsOf } from '../../publish-subscribe.ts';
import { RoomRoster } from '../../roster.ts';
import { visitTargetError } from '../../visit-error.ts';
import { JanusHandle, type JanusPlugin, type JanusPluginInit } from './handle.ts';
import type { JanusMember, JanusMessage, JanusPluginData } from './messages.ts';

/** The publisher left between its announcement and the subscribe request. */
const NO_SUCH_FEED = 428;

interface Publisher extends JanusMember {
  /** MIDs of the streams already subscribed to. */
  readonly subscribedMids: Set<string | undefined>;
}

export const videoroom: JanusPlugin = async (init) => {
  const room = new VideoRoom(init);
  await room.join();
  return () => room.restartIce();
};

class VideoRoom {
  readonly #init: JanusPluginInit;
  readonly #publishers = new RoomRoster<Publisher>();
  readonly #publishing: JanusHandle;
  readonly #isPublishing: boolean;
  #subscribing: JanusHandle | null = null;
  #isSubscribed = false;
  #isChoosing = false;
  #localIds: Pick<JanusPluginData, 'id' | 'private_id'> = {};

  constructor(init: JanusPluginInit) {
    this.#init = init;
    this.#publishing = new JanusHandle(init, { isSending: true });
    this.#isPublishing = publishedKindsOf(init.group.sends).length > 0 || init.group.data === 'sends';
  }

  async join(): Promise<void> {
    const { stage, room, pin } = this.#init;
    const hasMicrophone = ({ streams }: JanusMember): boolean => streams.some(({ type }) => type === 'audio');
    if (stage.turns !== null) stage.turns.talkers = () => this.#publishers.members.filter(hasMicrophone).map(({ display = '' }) => display);
    await this.#publishing.attach((data) => this.#onRoomEvent(data));
    await this.#publishing.request('join', { request: 'join', ptype: 'publisher', room, pin, display: stage.name });
    if (this.#isPublishing) await this.#publishing.offer('publish', { request: 'configure' });
  }

  async restartIce(): Promise<void> {
    if (this.#isPublishing) await this.#publishing.offer('restart ICE', { request: 'configure' }, true);
    if (this.#isSubscribed) await this.#subscribing?.request('restart ICE', { request: 'configure', restart: true }, { isAckEnough: true });
  }

  #onRoomEvent({ videoroom: event, id, private_id, publishers = [], unpublished, leaving, kicked }: JanusPluginData): void {
    const { turns } = this.#init.stage;
    if (event === 'destroyed') throw visitTargetError('hung-up', 'the room was destroyed');
    if (leaving === 'ok') throw visitTargetError('hung-up', 'kicked out of the room');
    if (event === 'joined') this.#localIds = { id, private_id };
    if (event === 'talking' && id === this.#localIds.id) turns?.onActiveSpeaker();
    for (const member of publishers.filter(({ dummy }) => !dummy)) {
      const key = String(member.id);
      this.#publishers.set(key, { ...member, subscribedMids: this.#publishers.get(key)?.subscribedMids ?? new Set() });
    }
    const gone = unpublished ?? leaving ?? kicked;
    if (gone !== undefined) this.#publishers.delete(String(gone));
    if (gone !== undefined || publishers.length > 0) this.#chooseSoon();
  }

  #chooseSoon(): void {
    if (this.#isChoosing) return;
    this.#isChoosing = true;
    this.#init.stage.client.queue(() => {
      this.#isChoosing = false;
      return this.#subscribe();
    });
  }

  async #subscribe(): Promise<void> {
    const { stage, group, room, pin } = this.#init;
    const { publishers, kinds, layer } = group.subscription;
    const types: readonly unknown[] = group.data === 'none' ? kinds : [...kinds, 'data'];
    const wanted = ({ streams, subscribedMids }: Publisher) =>
      streams.filter(({ type, mid, disabled }) => types.includes(type) && !disabled && !subscribedMids.has(mid));
    const chosen = this.#publishers.choose(publishers, (each) => wanted(each).length > 0, stage.rng);
    const added = chosen.flatMap((publisher) => wanted(publisher).map(({ mid }) => ({ publisher, mid })));
    if (added.length === 0) return;
    const streams = added.map(({ publisher, mid }) => ({ feed: publisher.id, mid, substream: layer }));
    const handle = this.#subscribing ?? (await this.#attach());
    const body = this.#isSubscribed
      ? { request: 'subscribe', streams }
      : { request: 'join', ptype: 'subscriber', room, pin, private_id: this.#localIds.private_id, streams };
    const { plugindata } = await handle.request('subscribe', body, { toleratedCode: NO_SUCH_FEED });
    // The event that announces its departure triggers a new selection.
    if (plugindata?.data.error_code === NO_SUCH_FEED) return;
    this.#isSubscribed = true;
    for (const { publisher, mid } of added) publisher.subscribedMids.add(mid);
  }

  async #attach(): Promise<JanusHandle> {
    const handle = new JanusHandle(this.#init, { isSending: false, isLate: true });
    this.#subscribing = handle;
    await handle.attach((data, message) => this.#onSubscriptionEvent(handle, data, message));
    return handle;
  }

  /** Not queued, because Janus holds back further messages until it has the answer. */
  #onSubscriptionEvent(handle: JanusHandle, { streams = [] }: JanusPluginData, message: JanusMessage): void {
    const { stage } = this.#init;
    if (message.jsep === undefined) return;
    for (const { type, mid, active, feed_id: id, feed_display: name } of streams) {
      if (mid === undefined || type === 'data') continue;
      handle.peer.setPublisher(mid, active === false || id === undefined ? null : (name ?? String(id)));
      stage.expectMedia();
    }
    void stage.client.attempt(() => handle.answer(message));
  }
}
