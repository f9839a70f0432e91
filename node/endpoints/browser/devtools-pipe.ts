// The DevTools pipe of one Chromium process, which carries NUL-terminated JSON messages. Chromium has only one such pipe,
// and its debugging port has no authentication. A second client therefore shares the pipe with Playwright, in a DevTools
// session of its own on the browser target.

import type { ConnectOverCDPTransport } from 'playwright-core';
import type { Program } from '../../base/programs/program.ts';

interface DevToolsMessage {
  readonly id?: number | undefined;
  readonly sessionId?: string | undefined;
  readonly method?: string;
  readonly params?: { readonly sessionId?: string };
  readonly result?: { readonly sessionId?: string };
}

interface SecondClient {
  readonly program: Program;
  /** The session that the client takes for the pipe itself. */
  readonly rootSessionId: string | undefined;
  readonly sessionIds: Set<string | undefined>;
}

/** Added to the second client's command IDs, because some error responses name no session. IDs have 31 bits. */
const ID_OFFSET = 2 ** 30;
const ATTACH_ID = ID_OFFSET - 1;

const send = (program: Program, message: object): void => void program.stdin.write(`${JSON.stringify(message)}\0`);

function readMessages(program: Program, onMessage: (message: DevToolsMessage) => void): void {
  const deliver = (text: string): void => {
    try {
      onMessage(JSON.parse(text));
    } catch {
      program.kill();
    }
  };
  let partial = '';
  program.stdout.setEncoding('utf8').on('data', (chunk: string) => {
    const texts = chunk.split('\0');
    texts[0] = partial + texts[0];
    partial = texts.pop() ?? '';
    // Playwright expects the promises of one message to settle before the next message arrives.
    for (const text of texts) setImmediate(deliver, text);
  });
}

export class DevToolsPipe {
  /** For Playwright. */
  readonly transport: ConnectOverCDPTransport;
  readonly #chromium: Program;
  readonly #attached = Promise.withResolvers<string | undefined>();
  #second: SecondClient | null = null;

  constructor(chromium: Program) {
    this.#chromium = chromium;
    this.transport = { send: (message) => send(chromium, message), close: chromium.kill };
    readMessages(chromium, (message) => this.#route(message));
    void chromium.ended.then(() => setImmediate(() => this.transport.onclose?.()));
  }

  /** Serves a program that uses its standard input and output as a DevTools pipe. Call it at most once. */
  shareWith(program: Program): void {
    send(this.#chromium, { id: ATTACH_ID, method: 'Target.attachToBrowserTarget' });
    void this.#attached.promise.then((rootSessionId) => {
      this.#second = { program, rootSessionId, sessionIds: new Set([rootSessionId]) };
      readMessages(program, ({ id = 0, sessionId, ...command }) =>
        send(this.#chromium, { ...command, id: id + ID_OFFSET, sessionId: sessionId || rootSessionId }),
      );
    });
  }

  #route(message: DevToolsMessage): void {
    const { id, sessionId, method, params } = message;
    if (id === ATTACH_ID) return this.#attached.resolve(message.result?.sessionId);
    const second = this.#second;
    const isForSecond = second !== null && (id === undefined ? second.sessionIds.has(sessionId) : id >= ID_OFFSET);
    if (!isForSecond) return this.transport.onmessage?.(message);
    if (method === 'Target.attachedToTarget') second.sessionIds.add(params?.sessionId);
    if (method === 'Target.detachedFromTarget') second.sessionIds.delete(params?.sessionId);
    send(second.program, {
      ...message,
      id: id === undefined ? undefined : id - ID_OFFSET,
      sessionId: sessionId === second.rootSessionId ? undefined : sessionId,
    });
  }
}
