// Byte streams with TLS on the fast path, as a layer over plain ones. OpenSSL makes the handshake. With TLS 1.3, the record
// layer then takes over, so that an idle connection keeps little more than its keys.

import type { ConnectionSettings } from '../../http/transport/connection-settings.ts';
import { BurstMemory } from '../../tls/burst-memory.ts';
import { nativeContextOf } from '../../tls/native-context.ts';
import { RecordLayer } from '../../tls/record-layer.ts';
import { type NativeContext, TlsClient, type TlsClientListener } from '../../tls/tls-client.ts';
import { loggedKeys, withKeyLog } from '../../tls/traffic-secrets.ts';
import type { ByteStream, ByteStreamFactory, ByteStreamInit, ByteStreamListener } from './stream.ts';

/** Adds TLS to `plain`. Where the fast path is unavailable, `portable` opens the secure streams. */
export function withTls(plain: ByteStreamFactory, portable: ByteStreamFactory): ByteStreamFactory {
  return {
    open(init, listener) {
      const { link } = init;
      if (link === null) return plain.open(init, listener);
      const context = nativeContextOf(link.secureContext);
      const stream = context && new TlsStream(context, link, init, listener);
      return stream?.connect(plain, init) ? stream : portable.open(init, listener);
    },
  };
}

const burstMemory = new BurstMemory();

/** State that is kept until the server is accepted. */
interface Handshake {
  readonly context: NativeContext;
  readonly client: TlsClient;
  readonly link: ConnectionSettings;
  unsent: Buffer;
}

class TlsStream implements ByteStream, ByteStreamListener, TlsClientListener {
  /** True until the first plaintext, because a pause between the round trips would count as the target's connection time. */
  isUrgent = true;
  readonly #listener: ByteStreamListener;
  #tls: TlsClient | RecordLayer;
  #handshake: Handshake | null;
  /** Null before `connect`. */
  #tcp: ByteStream | null = null;
  /** The ciphertext of the current call, which is sent in one piece. */
  #output: Buffer[] | null = null;
  /** Arrival time of the bytes being decrypted. */
  #atMs = 0;
  #isOver = false;

  constructor(context: NativeContext, link: ConnectionSettings, init: ByteStreamInit, listener: ByteStreamListener) {
    const { host, first, alpn = ['http/1.1'] } = init;
    const client = new TlsClient({ context, host, serverName: link.serverName, isVerified: link.isVerified, protocols: alpn }, this);
    this.#listener = listener;
    this.#tls = client;
    this.#handshake = { context, client, link, unsent: first };
    burstMemory.onHandshakeStart();
  }

  /** Returns false if the settings allow no handshake, which node:tls then reports. */
  connect(plain: ByteStreamFactory, { host, port }: ByteStreamInit): boolean {
    this.#handshake?.client.start();
    if (!this.#isOver) this.#tcp = plain.open({ host, port, link: null, first: this.#takeOutput(), keepsDefaultSource: true }, this);
    return !this.#isOver;
  }

  get isConnected(): boolean {
    return this.#handshake === null;
  }
  get local(): string | undefined {
    return this.#tcp?.local;
  }
  get server(): string | undefined {
    return this.#tcp?.server;
  }
  get bufferedBytes(): number {
    return this.#handshake?.unsent.length ?? this.#tcp?.bufferedBytes ?? 0;
  }

  write(bytes: Buffer): void {
    if (this.#handshake === null) this.#tls.write(bytes);
    else this.#handshake.unsent = Buffer.concat([this.#handshake.unsent, bytes]);
    this.#flush();
  }
  finish(): void {
    this.#tls.shutdown();
    this.#flush();
    this.#tcp?.finish();
  }
  destroy(): void {
    if (this.#isOver) return;
    if (this.#handshake !== null) burstMemory.onHandshakeEnd();
    this.#isOver = true;
    this.#tls.free();
    this.#tcp?.destroy();
  }

  onBytes(bytes: Buffer, atMs: number): void {
    this.#atMs = atMs;
    if (this.#handshake === null) this.#tls.receive(bytes);
    else withKeyLog(this.#handshake.context, () => this.#tls.receive(bytes));
    this.#flush();
  }
  onEnd(error: Error | null): void {
    if (this.#isOver) return;
    // The output may hold an alert that tells the server why.
    this.#flush();
    this.destroy();
    if (this.#tcp !== null) this.#listener.onEnd(error);
  }

  onSecure(unread: Buffer): void {
    const { context, client, link, unsent } = this.#handshake as Handshake;
    const negotiated = client.negotiated();
    const keys = loggedKeys(negotiated.cipher);
    this.#handshake = null;
    burstMemory.onHandshakeEnd();
    link.onHandshake?.(negotiated);
    if (keys === null) return this.write(unsent);
    client.free();
    this.#tls = new RecordLayer(context.library, keys, this);
    this.write(unsent);
    this.#tls.receive(unread);
  }
  onCiphertext(bytes: Buffer): void {
    this.#output ??= [];
    this.#output.push(Buffer.from(bytes));
  }
  onPlaintext(bytes: Buffer): void {
    this.isUrgent = false;
    this.#listener.onBytes(bytes, this.#atMs);
  }
  onTlsEnd(error: NodeJS.ErrnoException | null): void {
    // This code stands for a close_notify during the handshake, which a stream reports like any other close.
    this.onEnd(error?.code === 'ECONNRESET' ? null : error);
  }

  #flush(): void {
    if (this.#output !== null) this.#tcp?.write(this.#takeOutput());
  }

  #takeOutput(): Buffer {
    const output = this.#output ?? [];
    this.#output = null;
    return output.length === 1 ? (output[0] as Buffer) : Buffer.concat(output);
  }
}
