// The public module `quilt-swarm/mediasoup`: a handler for mediasoup-client, on top of the public ORTC API. It takes the place
// of the library's browser handlers and follows their order of events. It does not import the library, which a script
// bundles itself, so the types here are the parts of its `HandlerInterface` that the handler uses.

import { EventEmitter } from 'node:events';
import type {
  DataChannelParameters,
  IceParameters,
  MediaKind,
  MediaTrack,
  OrtcCall,
  OrtcTransport,
  RtpCapabilities,
  RtpCodec,
  RtpEncoding,
  RtpParameters,
  RtpReceiver,
  RtpSender,
  TransportOptions,
  TransportParameters,
} from './ortc.ts';

interface ExtendedCodec extends RtpCodec {
  readonly kind: MediaKind;
  readonly localPayloadType: number;
  readonly localRtxPayloadType?: number;
  readonly localParameters: NonNullable<RtpCodec['parameters']>;
}

interface ExtendedCapabilities {
  readonly codecs: readonly ExtendedCodec[];
  readonly headerExtensions: readonly { kind: MediaKind; uri: string; sendId: number; direction: string }[];
}

interface HandlerOptions extends TransportParameters, TransportOptions {
  readonly getSendExtendedRtpCapabilities: (native: RtpCapabilities) => ExtendedCapabilities;
}

interface SendOptions {
  readonly track: MediaTrack;
  readonly streamId?: string;
  readonly encodings?: readonly RtpEncoding[];
  readonly codecOptions?: Readonly<Record<string, boolean | number | undefined>>;
  readonly codec?: RtpCodec;
}

type StreamParameters = Omit<DataChannelParameters, 'id'> & { readonly streamId: number };

const NAME = 'quilt-swarm';
/** mediasoup-client adds a receiver with this ID for the server's bandwidth probes, which are not media. */
const PROBATOR = 'probator';
const STREAMS = 1_023;
const MESSAGE_BYTES_MAX = 262_144;
/** The format parameters that `codecOptions` set. */
const OPUS_PARAMETERS = {
  opusStereo: 'sprop-stereo',
  opusFec: 'useinbandfec',
  opusDtx: 'usedtx',
  opusMaxPlaybackRate: 'maxplaybackrate',
  opusMaxAverageBitrate: 'maxaveragebitrate',
};

function codecsToSend({ codecs }: ExtendedCapabilities, { track: { kind }, codec: wanted, codecOptions = {} }: SendOptions) {
  const codec = codecs.find((each) => each.kind === kind && (!wanted || each.mimeType.toLowerCase() === wanted.mimeType.toLowerCase()));
  if (codec === undefined)
    throw new TypeError(`cannot send ${wanted?.mimeType ?? kind}: check the router's codecs and the client's publish`);
  const { mimeType, clockRate, channels, rtcpFeedback, localPayloadType: payloadType, localRtxPayloadType } = codec;
  const parameters = { ...codec.localParameters };
  for (const [option, name] of /opus$/i.test(mimeType) ? Object.entries(OPUS_PARAMETERS) : [])
    if (codecOptions[option] !== undefined) parameters[name] = Number(codecOptions[option]);
  const media = { mimeType, payloadType, clockRate, channels, parameters, rtcpFeedback };
  if (localRtxPayloadType === undefined) return [media];
  return [media, { mimeType: `${kind}/rtx`, payloadType: localRtxPayloadType, clockRate, parameters: { apt: payloadType } }];
}

class Handler extends EventEmitter {
  readonly name = NAME;
  readonly #call: OrtcCall;
  readonly #options: HandlerOptions;
  readonly #transport: OrtcTransport;
  readonly #senders = new Map<string, { readonly sender: RtpSender; track: MediaTrack | null; isPaused: boolean }>();
  readonly #receivers = new Map<string, RtpReceiver>();
  #remote: TransportParameters;
  #isStarted = false;
  #localIds = 0;
  #streamIds = 0;

  constructor(call: OrtcCall, options: HandlerOptions) {
    super();
    if (typeof options.getSendExtendedRtpCapabilities !== 'function')
      throw new TypeError('this handler needs mediasoup-client 3.15.7 or later');
    this.#call = call;
    this.#options = options;
    this.#remote = options;
    this.#transport = call.createTransport(options);
    this.#transport.addEventListener('statechange', () => this.emit('@connectionstatechange', this.#transport.state));
  }

  /** As in a browser, the first producer or consumer connects the transport. */
  async #start(): Promise<void> {
    if (this.#isStarted) return;
    this.emit('@icegatheringstatechange', 'gathering');
    const { fingerprints } = (await this.#transport.getLocalParameters()).dtlsParameters;
    this.emit('@icegatheringstatechange', 'complete');
    const role = this.#remote.dtlsParameters.role === 'client' ? 'server' : 'client';
    await new Promise((resolve, reject) => this.emit('@connect', { dtlsParameters: { role, fingerprints } }, resolve, reject));
    await this.#transport.setRemoteParameters(this.#remote);
    this.#isStarted = true;
  }

  close(): void {
    this.#transport.close();
    this.emit('@close');
    this.removeAllListeners();
  }

  async updateIceServers(): Promise<void> {
    throw Object.assign(new Error('the ICE servers of a transport cannot be changed'), { name: 'UnsupportedError' });
  }

  async restartIce(iceParameters: IceParameters): Promise<void> {
    this.#remote = { ...this.#remote, iceParameters };
    if (this.#isStarted) await this.#transport.setRemoteParameters(this.#remote);
  }

  async getTransportStats() {
    return this.#transport.getStats();
  }

  async send(options: SendOptions) {
    const { track, streamId, encodings = [{}] } = options;
    const extended = this.#options.getSendExtendedRtpCapabilities(this.#call.getCapabilities('send'));
    const codecs = codecsToSend(extended, options);
    const headerExtensions = extended.headerExtensions
      .filter(({ kind, direction }) => kind === track.kind && direction.startsWith('send'))
      .map(({ uri, sendId }) => ({ uri, id: sendId }));
    await this.#start();
    const mid = String(this.#localIds++);
    const isSimulcast = encodings.length > 1;
    const named = isSimulcast ? encodings.map((each, index) => ({ scalabilityMode: 'L1T3', ...each, rid: `r${index}` })) : encodings;
    const sender = await this.#transport.send(track, { mid, codecs, headerExtensions, encodings: named });
    this.#senders.set(mid, { sender, track, isPaused: false });
    const { parameters } = sender;
    // Browsers identify simulcast streams only by RID, so that the server has to learn their SSRCs from the packets.
    const signaled = isSimulcast ? parameters.encodings?.map(({ ssrc, rtx, ...rest }) => rest) : parameters.encodings;
    const msid = `${streamId ?? parameters.rtcp?.cname} ${track.id}`;
    return { localId: mid, rtpParameters: structuredClone({ ...parameters, encodings: signaled, msid }) };
  }

  #sending(localId: string) {
    const sending = this.#senders.get(localId);
    if (sending === undefined) throw new Error('the producer is closed');
    return sending;
  }

  #updateTrack(localId: string, change: { track?: MediaTrack | null; isPaused?: boolean }): void {
    const { sender, track, isPaused } = { ...this.#sending(localId), ...change };
    sender.replaceTrack(isPaused ? null : track);
    this.#senders.set(localId, { sender, track, isPaused });
  }

  async stopSending(localId: string): Promise<void> {
    this.#sending(localId).sender.stop();
    this.#senders.delete(localId);
  }

  async pauseSending(localId: string): Promise<void> {
    this.#updateTrack(localId, { isPaused: true });
  }

  async resumeSending(localId: string): Promise<void> {
    this.#updateTrack(localId, { isPaused: false });
  }

  async replaceTrack(localId: string, track: MediaTrack | null): Promise<void> {
    this.#updateTrack(localId, { track });
  }

  async setMaxSpatialLayer(localId: string, layer: number): Promise<void> {
    const { sender } = this.#sending(localId);
    sender.setEncodings(sender.parameters.encodings?.map((_, index) => ({ active: index <= layer })) ?? []);
  }

  async setRtpEncodingParameters(localId: string, change: RtpEncoding): Promise<void> {
    const { sender } = this.#sending(localId);
    sender.setEncodings(sender.parameters.encodings?.map(() => change) ?? []);
  }

  async getSenderStats(localId: string) {
    return this.#sending(localId).sender.getStats();
  }

  async receive(list: readonly { trackId: string; kind: MediaKind; rtpParameters: RtpParameters }[]) {
    await this.#start();
    const results = [];
    for (const { trackId, kind, rtpParameters } of list) {
      if (trackId === PROBATOR) continue;
      const localId = String(this.#localIds++);
      const receiver = await this.#transport.receive(kind, rtpParameters);
      this.#receivers.set(localId, receiver);
      results.push({ localId, track: receiver.track });
    }
    return results;
  }

  async stopReceiving(localIds: readonly string[]): Promise<void> {
    for (const localId of localIds) {
      this.#receivers.get(localId)?.stop();
      this.#receivers.delete(localId);
    }
  }

  async pauseReceiving(localIds: readonly string[]): Promise<void> {
    for (const localId of localIds) this.#receivers.get(localId)?.pause();
  }

  async resumeReceiving(localIds: readonly string[]): Promise<void> {
    for (const localId of localIds) this.#receivers.get(localId)?.resume();
  }

  async getReceiverStats(localId: string) {
    return this.#receivers.get(localId)?.getStats() ?? new Map();
  }

  async sendDataChannel({ sctpStreamParameters }: { sctpStreamParameters: Omit<StreamParameters, 'streamId'> }) {
    const stream = { ...sctpStreamParameters, streamId: this.#streamIds++ % STREAMS };
    return { ...(await this.receiveDataChannel({ sctpStreamParameters: stream })), sctpStreamParameters: stream };
  }

  async receiveDataChannel({ sctpStreamParameters, ...names }: { sctpStreamParameters: StreamParameters }) {
    await this.#start();
    const parameters = { ...sctpStreamParameters, ...names, id: sctpStreamParameters.streamId };
    return { dataChannel: await this.#transport.createDataChannel(parameters) };
  }

  getDataChannelMaxMessageSize(): number {
    return MESSAGE_BYTES_MAX;
  }
}

/**
 * Returns the `handlerFactory` for a `Device` of mediasoup-client, whose transports then belong to the call. The type of
 * the result is inferred from where it is used, because these declarations cannot refer to that package.
 */
export function createHandlerFactory<HandlerFactory>(call: OrtcCall): HandlerFactory {
  if (typeof call?.createTransport !== 'function') throw new TypeError('createHandlerFactory takes the call that webrtc() returns');
  return {
    name: NAME,
    factory: (options: HandlerOptions) => new Handler(call, options),
    getNativeRtpCapabilities: async (options?: { direction: string }) =>
      call.getCapabilities(options?.direction === 'sendonly' ? 'send' : 'receive'),
    // Older releases ask for this.
    getNativeSctpCapabilities: async () => ({ numStreams: { OS: STREAMS, MIS: STREAMS } }),
  } as HandlerFactory;
}
