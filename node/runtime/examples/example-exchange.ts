// Copies examples between nodes, on a request protocol of their own. A sender first offers their heads, and then sends
// only those that the receiver would keep. So their number grows only with the logarithm of the number of nodes.

import { zstdCompressSync, zstdDecompressSync } from 'node:zlib';
import type { NodeId } from '../../core/messages.ts';
import type { RuntimeMesh } from '../../core/ports.ts';
import { isExample, isExampleHead } from '../../stats/examples/example-file.ts';
import {
  EXAMPLES_MAX,
  type ExampleHead,
  ExampleSet,
  headOf,
  jsonBytes,
  MEDIA_EXAMPLE_BYTES_MAX,
  selectExamples,
} from '../../stats/examples/example-set.ts';
import type { Example } from '../../stats/examples/example-types.ts';
import { batchesOf } from '../batches.ts';
import type { RuntimeClock } from '../dependencies.ts';

/** A batch ends with the example that reaches this size. A heartbeat on the same connection waits for at most one batch. */
const BATCH_BYTES = 64_000;
const MESSAGE_BYTES_MAX = 2 * (BATCH_BYTES + MEDIA_EXAMPLE_BYTES_MAX);
/** After this time, the place of a wanted example goes to another, because its node may be lost. */
const RESERVATION_MS = 10_000;

/** A request has `offered` or `examples`. The response to an offer lists IDs, of which the `deferred` are to be offered again. */
type Message = Readonly<Record<'offered' | 'examples' | 'wanted' | 'deferred', readonly unknown[]>>;

const encode = (message: Partial<Message>): Uint8Array => {
  const json = Buffer.from(JSON.stringify(message));
  return zstdCompressSync(json, { pledgedSrcSize: json.length });
};

function decode(bytes: Uint8Array): Message | null {
  try {
    const json = zstdDecompressSync(bytes, { maxOutputLength: MESSAGE_BYTES_MAX }).toString();
    const { offered = [], examples = [], wanted = [], deferred = [] } = JSON.parse(json) as Partial<Message>;
    const message = { offered, examples, wanted, deferred };
    return Object.values(message).every((list) => Array.isArray(list) && list.length <= EXAMPLES_MAX) ? message : null;
  } catch {
    return null;
  }
}

export interface ExchangeInit {
  readonly clock: Pick<RuntimeClock, 'nowMs'>;
  readonly mesh: Pick<RuntimeMesh, 'request'>;
  readonly onChange: () => void;
  readonly onInvalid: () => void;
}

interface Receiver {
  readonly epoch: string;
  /** The examples that it has, or will never want. */
  readonly settled: WeakSet<Example>;
  sending: Promise<void> | null;
}

export class ExampleExchange {
  readonly #init: ExchangeInit;
  readonly #set = new ExampleSet();
  readonly #receivers = new Map<NodeId, Receiver>();
  #reservations: readonly (ExampleHead & { readonly from: NodeId; readonly untilMs: number })[] = [];

  constructor(init: ExchangeInit) {
    this.#init = init;
  }

  get examples(): readonly Example[] {
    return this.#set.examples;
  }

  add(examples: readonly Example[]): void {
    if (this.#set.add(examples).length > 0) this.#init.onChange();
  }

  /** Throws if the request is malformed. */
  respond(from: NodeId, bytes: Uint8Array): Uint8Array {
    const request = decode(bytes);
    const [offered = [], examples = []] = [request?.offered.filter(isExampleHead), request?.examples.filter(isExample)];
    if (offered.length !== request?.offered.length || examples.length !== request.examples.length) this.#init.onInvalid();
    if (request === null) throw new Error('not a message with examples');
    if (offered.length > 0) return encode(this.#reserve(from, offered));
    this.#reservations = this.#reservations.filter(({ id }) => !examples.some((example) => example.id === id));
    this.add(examples);
    return encode({});
  }

  /** Without reservations, all nodes that offer at the same moment would be asked for the same places in the sample. */
  #reserve(from: NodeId, offered: readonly ExampleHead[]): Partial<Message> {
    const nowMs = this.#init.clock.nowMs();
    const winners = (heads: readonly ExampleHead[], rivals: readonly ExampleHead[]): ExampleHead[] => {
      const rivalIds = new Set(rivals.map(({ id }) => id));
      const isNew = ({ id }: ExampleHead): boolean => !rivalIds.has(id);
      return heads.some(isNew) ? selectExamples([...rivals, ...heads.filter(isNew)]).filter(isNew) : [];
    };
    const others = this.#reservations.filter((each) => each.from !== from && each.untilMs > nowMs);
    const candidates = winners(offered, this.examples);
    const wanted = winners(candidates, [...this.examples, ...others]);
    this.#reservations = selectExamples([...others, ...wanted.map((head) => ({ ...head, from, untilMs: nowMs + RESERVATION_MS }))]);
    return { wanted: wanted.map(({ id }) => id), deferred: candidates.filter((head) => !wanted.includes(head)).map(({ id }) => id) };
  }

  /** Sends what the peer lacks, and leaves what fails to the next call. A new `epoch` means that the peer may have lost its examples. */
  sendTo(peer: NodeId, epoch: string): Promise<void> {
    const known = this.#receivers.get(peer);
    const receiver: Receiver = known?.epoch === epoch ? known : { epoch, settled: new WeakSet(), sending: null };
    this.#receivers.set(peer, receiver);
    receiver.sending ??= this.#send(peer, receiver).finally(() => {
      receiver.sending = null;
    });
    return receiver.sending;
  }

  async #send(peer: NodeId, receiver: Receiver): Promise<void> {
    const { mesh } = this.#init;
    const { examples } = this;
    const pending = examples.filter((example) => !receiver.settled.has(example));
    if (pending.length === 0) return;
    const response = await mesh.request(peer, 'examples', encode({ offered: pending.map(headOf) }));
    const answer = response.ok ? decode(response.value) : null;
    if (answer === null) return;
    const wanted = pending.filter(({ id }) => answer.wanted.includes(id));
    for (const batch of batchesOf(wanted, BATCH_BYTES, jsonBytes)) {
      if (!(await mesh.request(peer, 'examples', encode({ examples: batch }))).ok) return;
    }
    for (const example of pending) if (!answer.deferred.includes(example.id)) receiver.settled.add(example);
    // At the end of a run, there may be no further call for what was added meanwhile.
    if (this.examples !== examples) await this.#send(peer, receiver);
  }
}
