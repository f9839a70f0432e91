// The socket of one webcast viewer, with minimal state because viewers mostly receive. It responds to pings,
// reassembles fragmented messages, passes them on, and reports when it closes. The webcast interprets the messages.

import type { Socket } from 'node:net';
import { closeFrame, frameOf, OPCODES, readClientFrames } from './frames.ts';
import type { Webcast } from './webcast.ts';
import type { Webcasts } from './webcasts.ts';

/** The socket refers to its viewer, so that all sockets can share their listeners. */
interface ViewerSocket extends Socket {
  viewer?: WebcastViewer;
}

/** A client that has not closed this long after the close frame is disconnected. */
const CLOSE_MS = 2_000;

const PING = frameOf(OPCODES.ping, Buffer.alloc(0));

export class WebcastViewer {
  readonly id: number;
  readonly webcast: Webcast;
  /** The viewer's slot in the heartbeat cycle. */
  readonly slot: number;
  readonly socket: Socket;
  readonly owner: Webcasts;
  readonly bytesMax: number;
  isResponsive = true;
  isClosing = false;
  rejectedMessages = 0;
  /** ID of the last poll that the viewer answered. */
  answered = 0;
  #rest: Buffer | null = null;
  #fragments: Buffer | null = null;

  constructor(id: number, webcast: Webcast, slot: number, socket: Socket, owner: Webcasts, bytesMax: number) {
    this.id = id;
    this.webcast = webcast;
    this.slot = slot;
    this.socket = socket;
    this.owner = owner;
    this.bytesMax = bytesMax;
    (socket as ViewerSocket).viewer = this;
    socket.on('data', onData);
    socket.on('end', onEnd);
    socket.on('close', onClose);
    socket.setNoDelay(true);
  }

  ping(): void {
    this.isResponsive = false;
    this.socket.write(PING);
  }

  close(code: number, reason = ''): void {
    if (this.isClosing) return;
    this.isClosing = true;
    this.socket.end(closeFrame(code, reason));
    this.socket.setTimeout(CLOSE_MS, () => this.socket.destroy());
  }

  receive(bytes: Buffer): void {
    this.isResponsive = true;
    const { frames, rest, breach } = readClientFrames(this.#rest === null ? bytes : Buffer.concat([this.#rest, bytes]), this.bytesMax);
    this.#rest = rest;
    for (const { opcode, isFinal, payload } of frames) {
      if (this.isClosing) return;
      if (opcode === OPCODES.ping) this.socket.write(frameOf(OPCODES.pong, payload));
      else if (opcode === OPCODES.close) this.close(payload.length >= 2 ? payload.readUInt16BE() : 1000);
      else if (opcode !== OPCODES.pong) this.#onDataFrame(opcode, isFinal, payload);
    }
    if (breach !== null) this.close(breach);
  }

  #onDataFrame(opcode: number, isFinal: boolean, payload: Buffer): void {
    if (opcode > OPCODES.binary || (opcode === OPCODES.continuation) !== (this.#fragments !== null)) return this.close(1002);
    const message = this.#fragments === null ? payload : Buffer.concat([this.#fragments, payload]);
    if (message.length > this.bytesMax) return this.close(1009);
    this.#fragments = isFinal ? null : message;
    if (isFinal) this.owner.message(this, message.toString());
  }
}

function onData(this: ViewerSocket, bytes: Buffer): void {
  this.viewer?.receive(bytes);
}

/** HTTP sockets allow half-open connections, so the client's FIN must be answered explicitly. */
function onEnd(this: ViewerSocket): void {
  this.end();
}

function onClose(this: ViewerSocket): void {
  this.viewer?.owner.left(this.viewer);
}
