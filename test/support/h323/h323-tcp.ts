// In-memory TCP for the H.323 stack. Every step takes one millisecond of the test clock. Bytes are overwritten after
// they are read, as they would be in a shared buffer.

import type { Clock } from '../../../node/base/clock.ts';
import type { H323Address, Tcp, TcpStream } from '../../../node/protocols/h323/types.ts';
import type { StreamListener } from '../../../node/protocols/tcp/stream.ts';

export class MemoryTcp {
  readonly listeners = new Map<string, (pipe: TcpStream, from: H323Address) => StreamListener | null>();
  readonly pipes = new Set<TcpStream>();
  readonly dialed: H323Address[] = [];
  /** All writes. `port` is the port that was dialed. */
  readonly writes: { host: string; port: number; bytes: Uint8Array }[] = [];
  /** Hosts that never respond. */
  readonly silent = new Set<string>();
  /** Maximum size of a read. */
  chunkBytes = Infinity;
  queuedBytes = 0;
  /** Transforms each write before delivery. */
  rewrite = (bytes: Uint8Array, _port: number): Uint8Array => bytes;
  readonly #clock: Pick<Clock, 'at' | 'nowMs'>;
  #lastPort = 40_000;

  constructor(clock: Pick<Clock, 'at' | 'nowMs'>) {
    this.#clock = clock;
  }

  at(host: string): Tcp {
    return {
      connect: (to, reader) => this.#connect(host, to, reader),
      listen: async (requestedPort, onPipe) => {
        const port = requestedPort || ++this.#lastPort;
        this.listeners.set(`${host} ${port}`, onPipe);
        return { port, close: () => void this.listeners.delete(`${host} ${port}`) };
      },
    };
  }

  #connect(host: string, to: H323Address, reader: StreamListener): TcpStream {
    this.dialed.push(to);
    let farReader: StreamListener | null = null;
    const near: TcpStream = this.#pipe(host, to.port, () => (this.pipes.has(far) ? farReader : null));
    const far: TcpStream = this.#pipe(to.host, to.port, () => (this.pipes.has(near) ? reader : null));
    this.pipes.add(near);
    this.#later(() => {
      if (!this.pipes.has(near) || this.silent.has(to.host)) return;
      const onPipe = this.listeners.get(`${to.host} ${to.port}`);
      if (onPipe === undefined) return reader.onEnd(Object.assign(new Error('connect ECONNREFUSED'), { code: 'ECONNREFUSED' }));
      this.pipes.add(far);
      farReader = onPipe(far, { host, port: 50_000 });
      if (farReader === null) far.destroy();
      reader.onOpen?.('');
    });
    return near;
  }

  #pipe(host: string, port: number, peer: () => StreamListener | null): TcpStream {
    const queuedBytes = (): number => this.queuedBytes;
    const pipe: TcpStream = {
      local: { host, port: 0 },
      get bufferedBytes() {
        return queuedBytes();
      },
      write: (original) => {
        const bytes = this.rewrite(original as Buffer, port);
        this.writes.push({ host, port, bytes });
        this.#later(() => {
          for (let at = 0; at < bytes.length; at += this.chunkBytes) {
            const chunk = Buffer.from(bytes.subarray(at, at + this.chunkBytes));
            peer()?.onBytes(chunk, this.#clock.nowMs());
            chunk.fill(0xee);
          }
        });
      },
      destroy: () => {
        if (this.pipes.delete(pipe)) this.#later(() => peer()?.onEnd(null));
      },
    };
    return pipe;
  }

  #later(step: () => void): void {
    this.#clock.at(this.#clock.nowMs() + 1, step);
  }
}
