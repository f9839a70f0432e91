// The ORTC side of one call: it creates the tracks and transports with which user code does the signaling. The code may use
// it at once, while the `before` calls are still running, so the transports wait for the visit.

import type { MediaTrack, OrtcCall, OrtcTransport, RtpCapabilities, TransportOptions } from '../../../api/ortc.ts';
import type { ClientGuard, OrtcControls } from '../../../protocols/clients/types.ts';
import { PUBLISH_PROFILES } from '../../../protocols/webrtc/profiles.ts';
import type { PublishProfile } from '../../../protocols/webrtc/types.ts';
import type { OrtcOptions } from '../signalling/ortc.ts';
import { capabilitiesOf } from './parameters.ts';
import { Track } from './sender.ts';
import { Transport } from './transport.ts';
import type { OrtcHost } from './types.ts';

/** An application that forgets to close transports would otherwise multiply the planned load. */
const TRANSPORTS_MAX = 16;

export class OrtcSession implements OrtcControls {
  isTalking = true;
  readonly #options: OrtcOptions;
  readonly #sends: PublishProfile;
  readonly #host = Promise.withResolvers<OrtcHost | null>();
  readonly #transports = new Set<Transport>();
  #hasOpened = false;
  #tracks = 0;

  constructor(options: OrtcOptions, sends: PublishProfile) {
    this.#options = options;
    this.#sends = sends;
  }

  callFor(guard: ClientGuard): OrtcCall {
    return {
      getCapabilities: (direction) => this.#capabilities(direction),
      createTrack: <Result>(source: string) => this.#createTrack(source) as Result,
      createTransport: (options) => this.#createTransport(guard, options ?? {}),
    };
  }

  #capabilities(direction: string): RtpCapabilities {
    if (direction !== 'send' && direction !== 'receive') throw new TypeError("getCapabilities takes 'send' or 'receive'");
    return capabilitiesOf(direction === 'send' ? this.#sends : null);
  }

  #createTrack(source: string): MediaTrack {
    if (!['audio', 'video', 'screen'].includes(source)) throw new TypeError("createTrack takes 'audio', 'video' or 'screen'");
    const kind = source === 'audio' ? 'audio' : 'video';
    if (this.#sends[kind] === null)
      throw new TypeError(`the client does not publish ${kind}: choose a profile with ${kind} for its publish`);
    const { video } = source === 'screen' ? PUBLISH_PROFILES.screen : this.#sends;
    const profile = kind === 'audio' ? { audio: this.#sends.audio, video: null } : { audio: null, video };
    return new Track(`${source}-${this.#tracks++}`, kind, profile);
  }

  #createTransport(guard: ClientGuard, { iceServers = [], iceTransportPolicy }: TransportOptions): OrtcTransport {
    if (this.#transports.size >= TRANSPORTS_MAX)
      throw new RangeError(`a call can have at most ${TRANSPORTS_MAX} transports at once: close the earlier ones`);
    const { server, dataChannels } = this.#options;
    const servers = iceServers.flatMap(({ urls, username, credential }) => [urls].flat().map((url) => ({ url, username, credential })));
    const transport: Transport = new Transport({
      host: this.#host.promise,
      guard,
      microphone: this,
      hasChannels: dataChannels,
      peerOptions: () => {
        const isLate = this.#hasOpened;
        this.#hasOpened = true;
        const isRelayForced = iceTransportPolicy === 'relay';
        return { url: server, isSending: false, isLate, iceServers: servers, isRelayForced, channels: dataChannels ? [] : null };
      },
      onClosed: () => this.#transports.delete(transport),
    });
    this.#transports.add(transport);
    return transport;
  }

  setTalking(isTalking: boolean): void {
    this.isTalking = isTalking;
  }

  begin(host: OrtcHost): void {
    this.#host.resolve(host);
  }

  end(hasFailed: boolean): void {
    this.#host.resolve(null);
    for (const transport of this.#transports) transport.end(hasFailed);
    this.#transports.clear();
  }
}
