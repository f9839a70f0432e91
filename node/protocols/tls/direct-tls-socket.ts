// A TLS connection on the shared epoll instance, with the part of a TLSSocket's interface that the HTTP clients use.
// As with a TLSSocket, the byte counters count plaintext.

import { Duplex } from 'node:stream';
import { addressOf } from '../media/openssl-calls.ts';
import { DirectConnection, type DirectConnectionInit, type DirectConnectionListener } from '../tcp/direct-connection.ts';
import { READ_BYTES_MAX, READS_MAX } from '../tcp/direct-socket.ts';
import { closedDuringHandshake, TlsClient, type TlsClientInit, type TlsClientListener } from './tls-client.ts';

export interface DirectTlsSocketInit extends DirectConnectionInit {
  readonly tls: TlsClientInit;
  readonly emitsSessions: boolean;
  /** Replaces the 'data' event. The bytes are valid only during the call. */
  readonly onPlaintext: (bytes: Buffer) => void;
  readonly onHandshake: ((negotiated: ReturnType<TlsClient['negotiated']>) => void) | undefined;
}

type WriteCallback = (error?: Error | null) => void;
type Chunk = { readonly chunk: Buffer | string; readonly encoding: BufferEncoding };

const bytesOf = ({ chunk, encoding }: Chunk): Buffer => (typeof chunk === 'string' ? Buffer.from(chunk, encoding) : chunk);

export class DirectTlsSocket extends Duplex implements DirectConnectionListener, TlsClientListener {
  alpnProtocol: string | false = false;
  bytesRead = 0;
  bytesWritten = 0;
  readonly onSession: TlsClientListener['onSession'];
  readonly #init: DirectTlsSocketInit;
  readonly #client: TlsClient;
  readonly #tcp: DirectConnection;
  /** Ciphertext that the kernel has not accepted yet. */
  readonly #queue: Buffer[] = [];
  /** While set, ciphertext is queued, so that the end of the handshake and the first request share a packet. */
  #isHolding = false;
  #isReading = true;
  #awaitsRoom = false;
  #hasWriteFailed = false;
  #onWritten: WriteCallback | null = null;

  constructor(init: DirectTlsSocketInit) {
    super({ decodeStrings: false });
    this.#init = init;
    this.#client = new TlsClient(init.tls, this);
    this.onSession = init.emitsSessions ? (session) => this.emit('session', session) : undefined;
    this.#tcp = new DirectConnection(init, this);
    this.#tcp.open();
  }

  get remoteAddress(): string {
    return this.#tcp.remoteAddress;
  }

  get localAddress(): string | undefined {
    return this.#tcp.local()?.host;
  }

  get localPort(): number | undefined {
    return this.#tcp.local()?.port;
  }

  /** The option is always on. */
  setNoDelay(): void {}

  onConnected(): void {
    this.emit('connect');
    this.#client.start();
  }

  onConnectFailed(error: Error): void {
    this.destroy(error);
  }

  /** Reads first, because a server that has rejected a request makes the next write fail. */
  onReady(): void {
    for (let reads = 0; reads < READS_MAX; reads++) if (!this.#read()) break;
    if (this.#queue.length > 0 || this.#onWritten !== null) this.#sendQueue();
  }

  /** Returns true if more data is likely to be waiting. */
  #read(): boolean {
    if (this.destroyed || !this.#isReading) return false;
    const { poller } = this.#init;
    const length = poller.receive(this.#tcp.fd, READ_BYTES_MAX, 0);
    if (length > 0) {
      this.#isHolding = !this.#client.isSecure;
      this.#client.receive(poller.received(length));
      this.#isHolding = false;
    } else if (this.#hasWriteFailed) return false;
    else if (length === 0) this.onTlsEnd(this.#client.isSecure ? null : closedDuringHandshake());
    else {
      const error = poller.lastError('read');
      if (error !== null) this.destroy(error);
    }
    return length === READ_BYTES_MAX;
  }

  onSecure(): void {
    const negotiated = this.#client.negotiated();
    this.alpnProtocol = negotiated.alpn || false;
    this.#init.onHandshake?.(negotiated);
    this.emit('secureConnect');
  }

  onPlaintext(bytes: Buffer): void {
    this.bytesRead += bytes.length;
    this.#init.onPlaintext(bytes);
  }

  onTlsEnd(error: Error | null): void {
    if (error !== null) {
      // The queue may hold an alert that tells the server why.
      this.#sendQueue();
      return void this.destroy(error);
    }
    this.#watch(false, this.#awaitsRoom);
    if (!this.#hasWriteFailed) this.emit('end');
  }

  onCiphertext(bytes: Buffer, address: number): void {
    const queue = this.#queue;
    if (this.#isHolding) return void queue.push(Buffer.concat([...queue.splice(-1), bytes]));
    const sent = queue.length > 0 ? 0 : this.#send(address, bytes.length);
    if (sent < bytes.length) queue.push(Buffer.from(bytes.subarray(sent)));
  }

  /** Returns the number of bytes that the kernel has accepted. */
  #send(address: number, length: number): number {
    if (this.destroyed || this.#hasWriteFailed) return 0;
    const { poller } = this.#init;
    const sent = poller.sendFrom(this.#tcp.fd, address, length);
    if (sent === length) return sent;
    const error = sent < 0 ? poller.lastError('write') : null;
    if (error === null) this.#watch(this.#isReading, true);
    else this.#failWrite(error);
    return Math.max(0, sent);
  }

  /** A response or an alert that explains the failure may be waiting. It is read once the shared buffers are free. */
  #failWrite(error: Error): void {
    this.#hasWriteFailed = true;
    process.nextTick(() => {
      this.onReady();
      this.destroy(error);
    });
  }

  #sendQueue(): void {
    const queue = this.#queue;
    for (let bytes = queue[0]; bytes !== undefined; bytes = queue[0]) {
      const sent = this.#send(addressOf(bytes), bytes.length);
      if (sent < bytes.length) return void queue.splice(0, 1, bytes.subarray(sent));
      queue.shift();
    }
    this.#watch(this.#isReading, false);
    if (!this.#client.hasUnsent) this.#finishWrite(null);
  }

  #watch(isReading: boolean, awaitsRoom: boolean): void {
    if (this.destroyed || (isReading === this.#isReading && awaitsRoom === this.#awaitsRoom)) return;
    this.#isReading = isReading;
    this.#awaitsRoom = awaitsRoom;
    this.#init.poller.setInterest(this.#tcp.fd, isReading, awaitsRoom);
  }

  #finishWrite(error: Error | null): void {
    const callback = this.#onWritten;
    this.#onWritten = null;
    callback?.(error);
  }

  override _read(): void {}

  override _write(chunk: Buffer | string, encoding: BufferEncoding, callback: WriteCallback): void {
    const data = encoding === 'latin1' ? chunk : bytesOf({ chunk, encoding });
    this.bytesWritten += data.length;
    this.#client.write(data);
    // An upload to a fast server would otherwise keep the event loop from all other work.
    if (data.length >= this.writableHighWaterMark) this.#watch(this.#isReading, true);
    if (this.#awaitsRoom || this.#queue.length > 0 || this.#client.hasUnsent) this.#onWritten = callback;
    else callback();
  }

  override _writev(chunks: Chunk[], callback: WriteCallback): void {
    this._write(Buffer.concat(chunks.map(bytesOf)), 'latin1', callback);
  }

  override _destroy(error: Error | null, callback: WriteCallback): void {
    this.#client.free();
    this.#tcp.close();
    this.#finishWrite(error);
    callback(error);
  }
}
