// The only code that uses the private `_handle` of Node's sockets: to find a socket's file descriptor, and to give an
// accepted socket a read buffer of its own.

import { fstatSync } from 'node:fs';
import { type OnReadOpts, type Server, Socket, type SocketConstructorOpts } from 'node:net';
import { devNull } from 'node:os';
import { assert } from '../assert.ts';
import { defineFastPath } from './fast-path.ts';

const readDescriptor = (socket: Socket | Server): number => (socket as { _handle?: { fd?: number } })._handle?.fd ?? -1;

function moveHandle(from: Socket, options: SocketConstructorOpts): Socket {
  const handle: unknown = Reflect.get(from, '_handle');
  Reflect.set(from, '_handle', null);
  from.destroy();
  return new Socket({ ...options, handle } as SocketConstructorOpts);
}

function hasOpenDescriptor(socket: Socket): boolean {
  const fd = readDescriptor(socket);
  return fd >= 0 && fstatSync(fd).isSocket();
}

/** A socket gets its descriptor as soon as it starts to connect to a path, so the self-tests need no peer and no port. */
const openTestSocket = (): Socket => new Socket().on('error', () => undefined).connect(devNull);

export const descriptorFastPath = defineFastPath('sockets', () => {
  const socket = openTestSocket();
  try {
    assert(hasOpenDescriptor(socket), 'this Node does not expose the descriptors of its sockets');
  } finally {
    socket.destroy();
  }
  return readDescriptor;
});

/** Returns -1 if the socket is closed or its descriptor is unknown. Every system call rejects that value. */
export const descriptorOf = (socket: Socket | Server): number => descriptorFastPath.get()?.(socket) ?? -1;

/** A self-test cannot wait for data, so this one records what the new socket asks of the handle. */
export const handleMoveFastPath = defineFastPath('proxy', () => {
  const original = openTestSocket();
  const handle: object = Reflect.get(original, '_handle') ?? {};
  const requested: { buffer?: Uint8Array; isReading?: boolean } = {};
  Object.assign(handle, {
    useUserBuffer(buffer: Uint8Array): void {
      requested.buffer = buffer;
    },
    readStart(): number {
      requested.isReading = true;
      return 0;
    },
  });
  const onread = onReadOf({ bufferBytes: 1, onBytes: () => true });
  const moved = moveHandle(original, { onread, allowHalfOpen: true }).on('error', () => undefined);
  try {
    assert(hasOpenDescriptor(moved), 'this Node cannot move a connection from one socket to another');
    const isOwner = Reflect.ownKeys(handle).some((key) => Reflect.get(handle, key) === moved);
    assert(isOwner, 'this Node does not pass the events of a moved connection to its new socket');
    assert(requested.buffer === onread.buffer, 'this Node ignores the read buffer of a moved connection');
    assert(requested.isReading === true, 'this Node does not start to read from a moved connection');
    assert(moved.writable && moved.allowHalfOpen, 'this Node does not keep a moved connection open for writing');
  } finally {
    moved.destroy();
  }
  return moveHandle;
});

export interface SocketReader {
  readonly bufferBytes: number;
  /** Returns false to pause the socket. The bytes are valid until it reads again. */
  readonly onBytes: (bytes: Buffer) => boolean;
}

/** Returns the `onread` option with which a socket reads into one buffer, instead of allocating one for each read. */
export function onReadOf({ bufferBytes, onBytes }: SocketReader): OnReadOpts {
  const buffer = Buffer.allocUnsafeSlow(bufferBytes);
  return { buffer, callback: (length) => onBytes(buffer.subarray(0, length)) };
}

/**
 * Starts to read from a socket that a server has accepted with `pauseOnConnect`, and returns the socket to use from now
 * on. A server has no `onread` option, so the connection is moved to a socket that has it.
 */
export function readAccepted(accepted: Socket, reader: SocketReader): Socket {
  const move = handleMoveFastPath.get();
  if (move !== null) return move(accepted, { onread: onReadOf(reader), allowHalfOpen: accepted.allowHalfOpen });
  accepted.on('data', (bytes: Buffer) => {
    if (!reader.onBytes(bytes)) accepted.pause();
  });
  return accepted.resume();
}
