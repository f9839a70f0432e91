// A TLS 1.2 server without RFC 5746, which OpenSSL cannot be. It knows only ECDHE-ECDSA-AES128-GCM-SHA256 with P-256. It
// answers each request with a HelloRequest, and then with an HTTP response that says what the client did about it.

import { createCipheriv, createDecipheriv, createECDH, createHmac, hash, randomBytes, sign, X509Certificate } from 'node:crypto';
import { createServer, type Server, type Socket } from 'node:net';
import type { KeyPair } from '../../../tools/self-signed.ts';

const RECORD = { changeCipherSpec: 20, alert: 21, handshake: 22, data: 23 } as const;
const MESSAGE = { helloRequest: 0, serverHello: 2, certificate: 11, keyExchange: 12, done: 14, finished: 20 } as const;
const NO_RENEGOTIATION = 100;
const TAG_BYTES = 16;

const hex = (text: string): Buffer => Buffer.from(text, 'hex');
const join = (...parts: Buffer[]): Buffer => Buffer.concat(parts);
const integer = (value: number, bytes: number): Buffer => hex(value.toString(16).padStart(2 * bytes, '0'));
const vector = (lengthBytes: number, body: Buffer): Buffer => join(integer(body.length, lengthBytes), body);
const message = (type: number, ...parts: Buffer[]): Buffer => join(integer(type, 1), vector(3, join(...parts)));
const record = (type: number, body: Buffer): Buffer => join(Buffer.of(type, 3, 3), vector(2, body));

/** Returns the first 64 bytes of the pseudorandom function (RFC 5246, 5). */
function prf(secret: Buffer, label: string, ...seeds: Buffer[]): Buffer {
  const mac = (bytes: Buffer): Buffer => createHmac('sha256', secret).update(bytes).digest();
  const seed = join(Buffer.from(label), ...seeds);
  return join(mac(join(mac(seed), seed)), mac(join(mac(mac(seed)), seed)));
}

async function* recordsOf(socket: Socket): AsyncGenerator<{ type: number; body: Buffer }, never> {
  let bytes: Buffer = Buffer.alloc(0);
  for await (const chunk of socket) {
    bytes = join(bytes, chunk);
    while (bytes.length >= 5 && bytes.length >= 5 + bytes.readUInt16BE(3)) {
      const end = 5 + bytes.readUInt16BE(3);
      yield { type: bytes.readUInt8(0), body: bytes.subarray(5, end) };
      bytes = bytes.subarray(end);
    }
  }
  throw new Error('the client has closed the connection');
}

async function serve(socket: Socket, { cert, key }: KeyPair): Promise<void> {
  const records = recordsOf(socket);
  const next = async () => (await records.next()).value;
  const clientHello = (await next()).body;
  const [clientRandom, serverRandom] = [clientHello.subarray(6, 38), randomBytes(32)];
  const exchange = createECDH('prime256v1');
  const parameters = join(hex('030017'), vector(1, exchange.generateKeys()));
  const signature = sign('sha256', join(clientRandom, serverRandom, parameters), key);
  const flight = join(
    message(MESSAGE.serverHello, hex('0303'), serverRandom, hex('00c02b00')),
    message(MESSAGE.certificate, vector(3, vector(3, new X509Certificate(cert).raw))),
    message(MESSAGE.keyExchange, parameters, hex('0403'), vector(2, signature)),
    message(MESSAGE.done),
  );
  socket.write(record(RECORD.handshake, flight));

  const clientExchange = (await next()).body;
  const master = prf(exchange.computeSecret(clientExchange.subarray(5)), 'master secret', clientRandom, serverRandom).subarray(0, 48);
  const keys = prf(master, 'key expansion', serverRandom, clientRandom);
  let sentCount = 0;
  const send = (type: number, body: Buffer): void => {
    const sequence = integer(sentCount++, 8);
    const cipher = createCipheriv('aes-128-gcm', keys.subarray(16, 32), join(keys.subarray(36, 40), sequence));
    cipher.setAAD(join(sequence, record(type, body).subarray(0, 5)));
    socket.write(record(type, join(sequence, cipher.update(body), cipher.final(), cipher.getAuthTag())));
  };
  const decrypt = (body: Buffer): Buffer => {
    const nonce = join(keys.subarray(32, 36), body.subarray(0, 8));
    return createDecipheriv('aes-128-gcm', keys.subarray(0, 16), nonce).update(body.subarray(8, -TAG_BYTES));
  };
  // The client's ChangeCipherSpec comes before its Finished.
  await next();
  const transcript = hash('sha256', join(clientHello, flight, clientExchange, decrypt((await next()).body)), 'buffer');
  socket.write(record(RECORD.changeCipherSpec, Buffer.of(1)));
  send(RECORD.handshake, message(MESSAGE.finished, prf(master, 'server finished', transcript).subarray(0, 12)));

  while ((await next()).type === RECORD.data) {
    send(RECORD.handshake, message(MESSAGE.helloRequest));
    const { type, body } = await next();
    const reaction = type === RECORD.alert && decrypt(body)[1] === NO_RENEGOTIATION ? 'refused' : 'renegotiated';
    send(RECORD.data, Buffer.from(`HTTP/1.1 200 OK\r\ncontent-length: ${reaction.length}\r\n\r\n${reaction}`));
  }
}

export const createLegacyTlsServer = (keyPair: KeyPair): Server =>
  createServer({ noDelay: true }, (socket) => void serve(socket, keyPair).catch(() => socket.destroy()));
