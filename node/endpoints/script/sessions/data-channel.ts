// The data channel of a script's WebRTC call. A message goes to the first wait that it matches, or else stays in a bounded
// inbox for a later one.

import { Inbox } from '../../../base/inbox.ts';
import type { DataControls, WebrtcControls } from '../../../protocols/clients/types.ts';
import { durationMs } from '../session.ts';
import type { ClientHandle } from './handle.ts';
import type { WebrtcCall } from './types.ts';

type Matcher = (text: string) => boolean;

function matcherOf(match: Parameters<WebrtcCall['next']>[0] = ''): Matcher {
  if (typeof match === 'string') return (text) => text.includes(match);
  if (match instanceof RegExp) return (text) => text.search(match) >= 0;
  if (typeof match === 'function') return (text) => Boolean(match(text));
  throw new TypeError('next takes a string, a regular expression or a function');
}

interface Wait {
  /** Returns whether it has taken the message. */
  readonly offer: (text: string) => boolean;
  readonly end: () => void;
}

export class DataChannel {
  readonly #handle: ClientHandle<WebrtcControls>;
  readonly #inbox = new Inbox<string>();
  readonly #waits = new Set<Wait>();
  #hasEnded = false;

  constructor(handle: ClientHandle<WebrtcControls>) {
    const { client } = handle;
    this.#handle = handle;
    if (client === null || client.controls.data === null) return;
    client.controls.data.onMessage = (text) => {
      if (!this.#waits.values().some(({ offer }) => offer(text))) this.#inbox.add(text, text.length);
    };
    void client.ended.then(() => {
      this.#hasEnded = true;
      for (const { end } of this.#waits) end();
    });
  }

  #data({ data }: WebrtcControls): DataControls {
    if (data === null) throw new TypeError(`client ${this.#handle.name} has no data channel: add data: { rate: 0 } to it`);
    return data;
  }

  send(text: string): Promise<void> {
    const { timeout } = this.#handle.session.group.context.options;
    if (typeof text !== 'string') throw new TypeError('send takes a string: use JSON.stringify for other values');
    return this.#handle.request((controls) => this.#within(timeout, 'no open data channel', this.#data(controls).send(text)));
  }

  next(...[match, options]: Parameters<WebrtcCall['next']>): Promise<string> {
    const handle = this.#handle;
    const matches = matcherOf(match);
    const timeoutMs = durationMs(options?.timeout ?? handle.session.group.context.options.timeout);
    return handle.expect('a matching message had arrived', async ({ controls }) => {
      this.#data(controls);
      const earlier = this.#inbox.take(matches);
      if (earlier !== undefined) return earlier;
      const { promise, resolve, reject } = Promise.withResolvers<string | false>();
      const wait: Wait = {
        offer: (text) => {
          try {
            if (!matches(text)) return false;
            resolve(text);
          } catch (error) {
            // The script's own function has thrown.
            reject(error);
          }
          return this.#waits.delete(wait);
        },
        end: () => resolve(false),
      };
      this.#waits.add(wait);
      if (this.#hasEnded) wait.end();
      return this.#within(timeoutMs, 'no matching message', promise).finally(() => this.#waits.delete(wait));
    });
  }

  /** Fails the target unless `result` settles in time. */
  #within<Result>(timeoutMs: number, missing: string, result: Promise<Result>): Promise<Result> {
    const { session, name } = this.#handle;
    const { clock } = session.group.context;
    return new Promise((resolve, reject) => {
      const timer = clock.at(clock.nowMs() + timeoutMs, () => {
        const { dropped } = this.#inbox;
        const note = dropped === 0 ? '' : `; ${dropped} unread messages were dropped`;
        if (session.context.leaving === null)
          reject(session.fail('data-timeout', `client ${name}: ${missing} within ${timeoutMs} ms${note}`));
      });
      result.finally(() => clock.cancel(timer)).then(resolve, reject);
    });
  }
}
