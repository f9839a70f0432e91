// A small conference server on a real mediasoup worker, with the protoo messages of mediasoup-demo, on loopback. It takes
// the `mediasoup` package from beside the worker that build.ts has built.

import { once } from 'node:events';
import { realpathSync } from 'node:fs';
import { createRequire } from 'node:module';
import type { AddressInfo } from 'node:net';
import { type WebSocket, WebSocketServer } from 'ws';

// biome-ignore lint/suspicious/noExplicitAny: the package is not a dependency, so its types are not installed
type Untyped = any;

const MEDIA_CODECS = [
  { kind: 'audio', mimeType: 'audio/opus', clockRate: 48_000, channels: 2 },
  ...['VP8', 'VP9', 'AV1'].map((name) => ({ kind: 'video', mimeType: `video/${name}`, clockRate: 90_000 })),
  { kind: 'video', mimeType: 'video/H264', clockRate: 90_000, parameters: { 'packetization-mode': 1, 'profile-level-id': '42e01f' } },
];

export interface MediasoupServerOptions {
  /** False leaves every consumer paused, as a server with a bug would. */
  readonly resumesConsumers?: boolean;
  readonly protocol?: 'udp' | 'tcp';
}

class Participant {
  readonly producers: Untyped[] = [];
  readonly #objects = new Map<string, Untyped>();
  readonly #responses = new Map<number, () => void>();
  readonly #socket: WebSocket;
  readonly #router: Untyped;
  readonly #room: Set<Participant>;
  readonly #options: MediasoupServerOptions;
  #receiving: Untyped;
  #rtpCapabilities: Untyped;

  constructor(socket: WebSocket, router: Untyped, room: Set<Participant>, options: MediasoupServerOptions) {
    this.#socket = socket;
    this.#router = router;
    this.#room = room;
    this.#options = options;
    socket.on('message', (text) => {
      const { response, id, method, data } = JSON.parse(String(text));
      if (response) return this.#responses.get(id)?.();
      this.#handle(method, data).then(
        (result) => this.#send({ response: true, id, ok: true, data: result }),
        (error) => this.#send({ response: true, id, ok: false, errorReason: String(error) }),
      );
    });
    socket.on('close', () => {
      room.delete(this);
      for (const each of this.#objects.values()) each.close();
    });
  }

  #send(message: object): void {
    this.#socket.send(JSON.stringify(message));
  }

  #keep(object: Untyped): Untyped {
    this.#objects.set(object.id, object);
    return object;
  }

  async #handle(method: string, data: Untyped): Promise<unknown> {
    const object = this.#objects.get(data.transportId ?? data.id);
    switch (method) {
      case 'getRouterRtpCapabilities':
        return this.#router.rtpCapabilities;
      case 'createWebRtcTransport': {
        const listenInfos = [{ protocol: this.#options.protocol ?? 'udp', ip: '127.0.0.1' }];
        const transport = this.#keep(await this.#router.createWebRtcTransport({ listenInfos, enableSctp: data.sctp === true }));
        if (data.consuming) this.#receiving = transport;
        const { id, iceParameters, iceCandidates, dtlsParameters, sctpParameters } = transport;
        return { id, iceParameters, iceCandidates, dtlsParameters, sctpParameters };
      }
      case 'connectWebRtcTransport':
        return object.connect(data);
      case 'join':
        this.#rtpCapabilities = data.rtpCapabilities;
        for (const other of this.#room) for (const producer of other.producers) this.offer(producer);
        return void this.#room.add(this);
      case 'produce': {
        const producer = this.#keep(await object.produce(data));
        this.producers.push(producer);
        for (const other of this.#room) if (other !== this) other.offer(producer);
        return { id: producer.id };
      }
      case 'consume':
        return this.#describe(await this.#consume(data.producerId, false));
      case 'produceData':
        return { id: this.#keep(await object.produceData(data)).id };
      case 'consumeData': {
        const { id, dataProducerId, sctpStreamParameters, label } = this.#keep(await object.consumeData(data));
        return { id, dataProducerId, sctpStreamParameters, label };
      }
      default:
        // Such as pause, resume, close, restartIce and getStats.
        return object[method]();
    }
  }

  async #consume(producerId: string, paused: boolean): Promise<Untyped> {
    const consumer = this.#keep(await this.#receiving.consume({ producerId, rtpCapabilities: this.#rtpCapabilities, paused }));
    const events = { producerpause: 'consumerPaused', producerresume: 'consumerResumed', producerclose: 'consumerClosed' };
    for (const [event, method] of Object.entries(events))
      consumer.on(event, () => this.#send({ notification: true, method, data: { consumerId: consumer.id } }));
    return consumer;
  }

  #describe({ id, producerId, kind, rtpParameters, producerPaused }: Untyped): object {
    return { id, producerId, kind, rtpParameters, producerPaused };
  }

  /** Either side may leave at any time, which rejects the worker's requests. */
  offer(producer: Untyped): void {
    const run = async (): Promise<void> => {
      const consumer = await this.#consume(producer.id, true);
      const id = this.#responses.size;
      const responded = new Promise<void>((resolve) => this.#responses.set(id, resolve));
      this.#send({ request: true, id, method: 'newConsumer', data: this.#describe(consumer) });
      await responded;
      if (this.#options.resumesConsumers !== false) await consumer.resume();
    };
    run().catch(() => {});
  }
}

export async function startMediasoupServer(workerPath: string, options: MediasoupServerOptions = {}) {
  const workerBin = realpathSync(workerPath);
  const worker = await createRequire(workerBin)('mediasoup').createWorker({ workerBin });
  const router = await worker.createRouter({ mediaCodecs: MEDIA_CODECS });
  const rooms = new Map<string | null, Set<Participant>>();
  const server = new WebSocketServer({ host: '127.0.0.1', port: 0 }).on('connection', (socket, { url = '' }) => {
    const roomId = new URLSearchParams(url.split('?')[1]).get('roomId');
    const room = rooms.get(roomId) ?? new Set();
    rooms.set(roomId, room);
    new Participant(socket, router, room, options);
  });
  await once(server, 'listening');
  return {
    url: `ws://127.0.0.1:${(server.address() as AddressInfo).port}`,
    close(): void {
      server.close();
      worker.close();
    },
  };
}
