// The launcher's uploads to a committee instance (committee-boot.ts), over connections that the launcher opens. They use
// plain HTTP: the program holds no secret, and the start message is encrypted with AES-256-GCM. Each request carries an
// HMAC under a key that only the launcher and the instance's user data have.

import { createCipheriv, createDecipheriv, createHash, createHmac, randomBytes } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { request } from 'node:http';
import type { Socket } from 'node:net';
import { pipeline, Readable } from 'node:stream';
import { directConnector } from '../node/adapters/proxies/connector.ts';
import { activeProxies } from '../node/adapters/proxies.ts';
import type { ProgramBundle } from './bundle/program-bundle.ts';
import { COMMITTEE_FILES } from './committee-boot.ts';

/** The data that an instance needs to join, which is known only after the whole committee has been created. */
export interface StartMessage {
  readonly ticket: string;
  /** Hex-encoded seed of the node's key, whose peer ID is in the ticket. */
  readonly nodeSeed: string;
  /** The multiaddr at which the launcher reached the instance. */
  readonly announce: string;
  /** The path under which the instance serves the program. */
  readonly token: string;
  /** Number of load instances that use this instance as their tracker. */
  readonly machines: number;
}

export interface UploadTarget {
  readonly host: string;
  readonly port: number;
  /** Hex-encoded. */
  readonly uploadKey: string;
}

const NONCE_BYTES = 12;
const TAG_BYTES = 16;
/** Needed because a firewall drops packets silently, as does an instance that is still booting. */
const IDLE_MS_MAX = 15_000;

const hmacOf = (uploadKey: string, text: string): Buffer => createHmac('sha256', Buffer.from(uploadKey, 'hex')).update(text).digest();
const cipherKeyOf = (uploadKey: string): Buffer => hmacOf(uploadKey, 'encryption');

export function sealStart(uploadKey: string, message: StartMessage): Buffer {
  const nonce = randomBytes(NONCE_BYTES);
  const cipher = createCipheriv('aes-256-gcm', cipherKeyOf(uploadKey), nonce);
  return Buffer.concat([nonce, cipher.update(JSON.stringify(message)), cipher.final(), cipher.getAuthTag()]);
}

/** Throws if the bytes were not sealed with this key. */
export function unsealStart(uploadKey: string, sealed: Buffer): StartMessage {
  const decipher = createDecipheriv('aes-256-gcm', cipherKeyOf(uploadKey), sealed.subarray(0, NONCE_BYTES));
  decipher.setAuthTag(sealed.subarray(-TAG_BYTES));
  return JSON.parse(Buffer.concat([decipher.update(sealed.subarray(NONCE_BYTES, -TAG_BYTES)), decipher.final()]).toString());
}

interface Upload {
  readonly name: string;
  readonly sizeBytes: number;
  readonly sha256: string;
  readonly openBody: () => Readable;
}

/** Makes one attempt. Resolves to null if the instance stored the upload, and otherwise to the reason for the failure. */
function put(
  { host, port, uploadKey }: UploadTarget,
  { name, sizeBytes, sha256, openBody }: Upload,
  signal: AbortSignal,
): Promise<string | null> {
  const mac = hmacOf(uploadKey, `${name} ${sizeBytes} ${sha256}`).toString('hex');
  const headers = { 'content-length': sizeBytes, 'x-sha256': sha256, 'x-hmac': mac };
  const send = (socket: Socket): Promise<null> =>
    new Promise((resolve, reject) => {
      const httpRequest = request({ host, port, method: 'PUT', path: `/${name}`, headers, createConnection: () => socket, signal });
      httpRequest.on('response', ({ statusCode }) => {
        if (statusCode === 204) resolve(null);
        else reject(new Error(`HTTP status ${statusCode}`));
        httpRequest.destroy();
      });
      httpRequest.setTimeout(IDLE_MS_MAX, () => httpRequest.destroy(new Error('the connection timed out')));
      httpRequest.on('error', reject);
      pipeline(openBody(), httpRequest, (error) => error && reject(error));
    });
  const connector = activeProxies()?.connector ?? directConnector;
  let routeNote = '';
  return connector({ host, port }, signal, (socket) => {
    if (connector !== directConnector && socket.remotePort !== port) routeNote = ' (through the proxy, which must not inspect this tunnel)';
    return send(socket);
  }).catch(({ message }: Error) => `${message}${routeNote}`);
}

export const uploadProgram = (
  target: UploadTarget,
  { path, sizeBytes, sha256 }: ProgramBundle,
  signal: AbortSignal,
): Promise<string | null> =>
  put(target, { name: COMMITTEE_FILES.program, sizeBytes, sha256, openBody: () => createReadStream(path) }, signal);

export function uploadStart(target: UploadTarget, message: StartMessage, signal: AbortSignal): Promise<string | null> {
  const sealed = sealStart(target.uploadKey, message);
  const sha256 = createHash('sha256').update(sealed).digest('hex');
  return put(target, { name: COMMITTEE_FILES.start, sizeBytes: sealed.length, sha256, openBody: () => Readable.from([sealed]) }, signal);
}
