// Client for the Janus VideoRoom plugin, using the multistream API of Janus 1.0. One handle joins the room, tracks its
// publishers and publishes. A second handle carries all subscriptions, and Janus sends a new offer whenever they
// change.

import { isRtcMediaKind } from '../../../../protocols/webrtc/negotiation.ts';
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
  return room;
};

class VideoRoom {
  readonly #init: JanusPluginInit;
  readonly #publishers = new RoomRoster<Publisher>();
  readonly #publisherHandle: JanusHandle;
  readonly #isPublishing: boolean;
  /** A participant that publishes nothing has a data channel only once it subscribes to a publisher with one. */
  readonly #expectData: (() => void) | null;
  #subscriberHandle: JanusHandle | null = null;
  /** The m-lines of the server's latest offer. */
  #offered: NonNullable<JanusPluginData['streams']> = [];
  #isSubscribed = false;
  #isSelectionQueued = false;
  #localIds: Pick<JanusPluginData, 'id' | 'private_id'> = {};

  constructor(init: JanusPluginInit) {
    this.#init = init;
    init.host.roster = this.#publishers;
    this.#publisherHandle = new JanusHandle(init, { isSending: true });
    this.#isPublishing = publishedKindsOf(init.group.sends).length > 0 || init.group.data === 'sends';
    this.#expectData = this.#isPublishing ? null : init.host.deferData();
  }

  async join(): Promise<void> {
    const { host, room, pin } = this.#init;
    const hasMicrophone = ({ streams }: JanusMember): boolean => streams.some(({ type }) => type === 'audio');
    if (host.turns !== null) host.turns.talkers = () => this.#publishers.members.filter(hasMicrophone).map(({ display = '' }) => display);
    await this.#publisherHandle.attach((data) => this.#onRoomEvent(data));
    await this.#publisherHandle.request('join', { request: 'join', ptype: 'publisher', room, pin, display: host.name });
    if (this.#isPublishing) await this.#publisherHandle.offer('publish', { request: 'configure' });
  }

  async restartIce(): Promise<void> {
    if (this.#isPublishing) await this.#publisherHandle.offer('restart ICE', { request: 'configure' }, true);
    if (this.#isSubscribed)
      await this.#subscriberHandle?.request('restart ICE', { request: 'configure', restart: true }, { isAckEnough: true });
  }

  #onRoomEvent({
    videoroom: event,
    id,
    private_id,
    publishers = [],
    unpublished,
    leaving,
    kicked,
    mid,
    moderation,
  }: JanusPluginData): void {
    const { turns } = this.#init.host;
    if (event === 'destroyed') throw visitTargetError('hung-up', 'the room was destroyed');
    if (leaving === 'ok') throw visitTargetError('hung-up', 'kicked out of the room');
    if (event === 'joined') this.#localIds = { id, private_id };
    if (event === 'talking' && id === this.#localIds.id) turns?.onActiveSpeaker();
    for (const member of publishers.filter(({ dummy }) => !dummy)) {
      const key = String(member.id);
      this.#publishers.set(key, { ...member, subscribedMids: this.#publishers.get(key)?.subscribedMids ?? new Set() });
    }
    if (moderation !== undefined) {
      for (const stream of this.#publishers.get(String(id))?.streams ?? [])
        if (stream.mid === mid) stream.moderated = moderation === 'muted';
      this.#assignPublishers();
    }
    const departedId = unpublished ?? leaving ?? kicked;
    if (departedId !== undefined) this.#publishers.delete(String(departedId));
    if (departedId !== undefined || publishers.length > 0) this.#queueSelection();
  }

  #queueSelection(): void {
    if (this.#isSelectionQueued) return;
    this.#isSelectionQueued = true;
    this.#init.host.client.queue(() => {
      this.#isSelectionQueued = false;
      return this.#subscribe();
    });
  }

  async #subscribe(): Promise<void> {
    const { host, group, room, pin } = this.#init;
    const { publishers, kinds, layer } = group.subscription;
    const types: readonly unknown[] = group.data === 'none' ? kinds : [...kinds, 'data'];
    const newStreamsOf = ({ streams, subscribedMids }: Publisher) =>
      streams.filter(({ type, mid, disabled }) => types.includes(type) && !disabled && !subscribedMids.has(mid));
    const chosen = this.#publishers.choose(publishers, (candidate) => newStreamsOf(candidate).length > 0, host.rng);
    const added = chosen.flatMap((publisher) => newStreamsOf(publisher).map(({ mid, type = '' }) => ({ publisher, mid, type })));
    if (added.length === 0) return;
    const streams = added.map(({ publisher, mid }) => ({ feed: publisher.id, mid, substream: layer }));
    const handle = this.#subscriberHandle ?? (await this.#attach());
    const body = this.#isSubscribed
      ? { request: 'subscribe', streams }
      : { request: 'join', ptype: 'subscriber', room, pin, private_id: this.#localIds.private_id, streams };
    const { plugindata } = await handle.request('subscribe', body, { toleratedCode: NO_SUCH_FEED });
    // The event that announces its departure triggers a new selection.
    if (plugindata?.data.error_code === NO_SUCH_FEED) return;
    this.#isSubscribed = true;
    for (const { publisher, mid, type } of added) {
      publisher.subscribedMids.add(mid);
      const isOffered = (): boolean => this.#offered.some((line) => line.feed_id === publisher.id && line.type === type);
      const isMissing = (): boolean =>
        this.#publishers.get(String(publisher.id))?.subscribedMids === publisher.subscribedMids && !isOffered();
      if (type === 'data') this.#expectData?.();
      if (isRtcMediaKind(type)) host.expectOffer(type, `${type} from ${publisher.display ?? publisher.id}`, isMissing);
    }
  }

  /** A stream that a moderator has muted has no publisher, so nothing is expected of it. */
  #assignPublishers(): void {
    for (const { type, mid, active, feed_id: id, feed_mid: feedMid, feed_display: name } of this.#offered) {
      if (mid === undefined || type === 'data') continue;
      const isMuted = this.#publishers.get(String(id))?.streams.some((stream) => stream.mid === feedMid && stream.moderated);
      const isExpected = active !== false && id !== undefined && !isMuted;
      this.#subscriberHandle?.peer.setPublisher(mid, isExpected ? (name ?? String(id)) : null);
      if (!isMuted) this.#init.host.expectMedia();
    }
  }

  async #attach(): Promise<JanusHandle> {
    const handle = new JanusHandle(this.#init, { isSending: false, isLate: true });
    this.#subscriberHandle = handle;
    await handle.attach((data, message) => this.#onSubscriptionEvent(handle, data, message));
    return handle;
  }

  /** Not queued, because Janus holds back further messages until it has the answer. */
  #onSubscriptionEvent(handle: JanusHandle, { streams = [] }: JanusPluginData, message: JanusMessage): void {
    const { host } = this.#init;
    if (message.jsep === undefined) return;
    this.#offered = streams;
    this.#assignPublishers();
    void host.client.attempt(() => handle.answer(message));
  }
}
