// One connection through a fault proxy: the client's socket, the socket to the upstream, and the faults that apply to
// them. Each side reads into a buffer of its own and stops until the other side has taken the data, which bounds memory
// without a copy. A half-close or a reset of one side is passed to the other.

import { connect, type Socket } from 'node:net';
import { onReadOf, readAccepted, type SocketReader } from '../../../base/fast-paths/socket-handle.ts';
import type { ListenAddress } from '../../../base/host-port.ts';
import { sum } from '../../../stats/numbers.ts';
import type { Direction, ProxyEffects, ProxyFault } from './effects.ts';
import { HttpInterceptor } from './http-interceptor.ts';
import { type Shape, ShapedStream, type ShapedStreamInit, type StreamEnd } from './shaped-stream.ts';

export interface ConnectionInit extends Pick<ShapedStreamInit, 'clock' | 'random' | 'budget'> {
  readonly upstream: ListenAddress;
  readonly pickStatus: () => number | null;
  /** `otherProtocol` is set if the connection cannot take an HTTP status. */
  readonly onRead: (direction: Direction, bytes: number, otherProtocol: string | null) => void;
  readonly onConnect: () => void;
  readonly onUnreachable: (error: Error) => void;
  readonly onClose: (connection: ProxyConnection) => void;
}

interface AppliedFault {
  readonly effects: ProxyEffects;
  /** What each stream had sent when the fault reached the connection. */
  readonly startBytes: Readonly<Record<Direction, number>>;
  readonly hit: () => void;
  cancelTimer?: () => void;
}

const DIRECTIONS = ['upstream', 'downstream'] as const;
const READ_BYTES = 64 * 1024;
/** The kernel would keep trying for two minutes, during which the upstream would not be reported as unreachable. */
const CONNECT_MS_MAX = 10_000;
/** Keep-alive probes free the connections of peers that have vanished. */
const KEEP_ALIVE_MS = 60_000;

const cutKindOf = ({ resetAfter }: ProxyEffects): StreamEnd => (resetAfter === undefined ? 'close' : 'reset');

function limitOf({ effects, startBytes }: AppliedFault, direction: Direction): number {
  const point = effects.resetAfter ?? effects.closeAfter;
  return point !== undefined && 'bytes' in point ? startBytes[direction] + point.bytes : Infinity;
}

/** Overlapping faults add their delays, and the lowest limit applies. */
function shapeOf(faults: readonly AppliedFault[], direction: Direction): Shape | null {
  if (faults.length === 0) return null;
  const total = (key: 'delay' | 'jitter' | 'closeDelay'): number => sum(faults.map(({ effects }) => effects[key] ?? 0));
  const lowest = (key: 'bandwidth' | 'slice'): number => Math.min(...faults.map(({ effects }) => effects[key] ?? Infinity));
  return {
    delayMs: total('delay'),
    jitterMs: total('jitter'),
    closeDelayMs: total('closeDelay'),
    bytesPerMs: lowest('bandwidth') / 8000,
    sliceBytes: lowest('slice'),
    isHung: faults.some(({ effects }) => effects.hang),
    limitBytes: Math.min(...faults.map((fault) => limitOf(fault, direction))),
  };
}

function cutSocket(socket: Socket, kind: StreamEnd): void {
  // A socket cannot be reset while it connects or shuts down.
  if (socket.destroyed || socket.connecting || (socket.writableEnded && !socket.writableFinished)) socket.destroy();
  else if (kind === 'reset') socket.resetAndDestroy();
  else socket.destroySoon();
}

export class ProxyConnection {
  readonly #init: ConnectionInit;
  /** The socket that each direction reads from. */
  readonly #sources: Readonly<Record<Direction, Socket>>;
  readonly #streams: Readonly<Record<Direction, ShapedStream>>;
  readonly #isPaused = { upstream: false, downstream: false };
  readonly #http: HttpInterceptor;
  readonly #faults = new Map<ProxyFault, AppliedFault>();
  #isCut = false;
  /** Set if the proxy has answered a request of the latest read. */
  #hasReplied = false;

  /** `accepted` must not have started to read. */
  constructor(accepted: Socket, init: ConnectionInit) {
    this.#init = init;
    const client = readAccepted(accepted, this.#readerOf('upstream'));
    const upstream = connect({ ...init.upstream, allowHalfOpen: true, onread: onReadOf(this.#readerOf('downstream')) });
    this.#sources = { upstream: client, downstream: upstream };
    this.#streams = { upstream: this.#streamTo(upstream, 'upstream'), downstream: this.#streamTo(client, 'downstream') };
    this.#http = new HttpInterceptor({
      pickStatus: () => {
        const status = init.pickStatus();
        this.#hasReplied ||= status !== null;
        return status;
      },
      toUpstream: (bytes) => this.#push('upstream', bytes),
      toClient: (bytes) => this.#push('downstream', bytes),
      close: () => {
        for (const direction of DIRECTIONS) this.#end(direction, 'close');
      },
    });
    this.#watchSockets(upstream);
  }

  add(fault: ProxyFault): void {
    if (this.#isCut) return;
    const { effects } = fault;
    const { clock } = this.#init;
    let isHit = false;
    const applied: AppliedFault = {
      effects,
      startBytes: { upstream: this.#streams.upstream.sentBytes, downstream: this.#streams.downstream.sentBytes },
      hit() {
        if (!isHit) fault.onHit();
        isHit = true;
      },
    };
    this.#faults.set(fault, applied);
    this.#reshape();
    const point = effects.resetAfter ?? effects.closeAfter;
    if (point === undefined || !('ms' in point)) return;
    if (point.ms === 0) this.#cutBy(applied);
    else applied.cancelTimer = clock.at(clock.nowMs() + point.ms, () => this.#cutBy(applied));
  }

  remove(fault: ProxyFault): void {
    this.#faults.get(fault)?.cancelTimer?.();
    if (this.#faults.delete(fault)) this.#reshape();
  }

  /** Ends both sides now, and discards the data that a fault has held back. */
  cut(kind: StreamEnd): void {
    this.#release();
    for (const direction of DIRECTIONS) cutSocket(this.#sources[direction], kind);
  }

  #release(): void {
    this.#isCut = true;
    for (const { cancelTimer } of this.#faults.values()) cancelTimer?.();
    this.#faults.clear();
    for (const direction of DIRECTIONS) this.#streams[direction].destroy();
  }

  #cutBy(fault: AppliedFault | undefined): void {
    fault?.hit();
    if (fault !== undefined) this.cut(cutKindOf(fault.effects));
  }

  #watchSockets(upstream: Socket): void {
    const { clock, onConnect, onUnreachable, onClose } = this.#init;
    let isConnected = false;
    const cancelTimeout = clock.at(clock.nowMs() + CONNECT_MS_MAX, () => upstream.destroy(new Error('the connection timed out')));
    upstream.once('close', cancelTimeout).once('connect', () => {
      isConnected = true;
      cancelTimeout();
      onConnect();
    });
    upstream.on('error', (error) => {
      if (isConnected) return;
      onUnreachable(error);
      this.cut('reset');
    });
    let openSockets = DIRECTIONS.length;
    for (const direction of DIRECTIONS) {
      const socket = this.#sources[direction].setNoDelay(true).setKeepAlive(true, KEEP_ALIVE_MS);
      socket.on('end', () => this.#end(direction, 'close')).on('error', () => this.#end(direction, 'reset'));
      socket.once('close', () => {
        if (--openSockets > 0) return;
        this.#release();
        onClose(this);
      });
    }
  }

  #readerOf(direction: Direction): SocketReader {
    const onBytes = (bytes: Buffer): boolean => {
      if (direction === 'upstream') {
        this.#hasReplied = false;
        this.#http.fromClient(bytes);
      } else this.#http.fromUpstream(bytes);
      this.#init.onRead(direction, bytes.length, this.#http.otherProtocol);
      this.#isPaused[direction] = !this.#canRead(direction);
      return !this.#isPaused[direction];
    };
    return { bufferBytes: READ_BYTES, onBytes };
  }

  #canRead(direction: Direction): boolean {
    const { upstream, downstream } = this.#streams;
    if (direction === 'downstream') return downstream.hasRoom;
    return upstream.hasRoom && this.#http.hasRoom && (!this.#hasReplied || downstream.hasRoom);
  }

  #streamTo(sink: Socket, direction: Direction): ShapedStream {
    const { clock, random, budget } = this.#init;
    const onProgress = (): void => {
      for (const each of DIRECTIONS) {
        if (!this.#isPaused[each] || !this.#canRead(each)) continue;
        this.#isPaused[each] = false;
        this.#sources[each].resume();
      }
    };
    const onLimit = (): void =>
      this.#cutBy(this.#faultsOn(direction).find((fault) => limitOf(fault, direction) <= this.#streams[direction].sentBytes));
    const onEnd = (kind: StreamEnd): void => void (kind === 'reset' ? this.cut(kind) : sink.end());
    return new ShapedStream({ clock, random, budget, sink, onProgress, onLimit, onEnd });
  }

  #faultsOn(direction: Direction): AppliedFault[] {
    return [...this.#faults.values()].filter(({ effects }) => effects.direction === direction || effects.direction === 'both');
  }

  #reshape(): void {
    for (const direction of DIRECTIONS) this.#streams[direction].setShape(shapeOf(this.#faultsOn(direction), direction));
  }

  #push(direction: Direction, bytes: Buffer): void {
    if (this.#faults.size > 0)
      for (const { effects, hit } of this.#faultsOn(direction))
        if (effects.delay || effects.bandwidth || effects.hang || bytes.length > (effects.slice ?? Infinity)) hit();
    this.#streams[direction].push(bytes);
  }

  #end(direction: Direction, kind: StreamEnd): void {
    for (const { effects, hit } of this.#faultsOn(direction)) if (effects.closeDelay || effects.hang) hit();
    this.#streams[direction].end(kind);
  }
}
