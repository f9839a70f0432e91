// Creates a console server without a swarm or a page for API tests, which inject requests without a network. It accepts
// only the stop command.

import { join } from 'node:path';
import { fail, ok } from '../../node/base/errors.ts';
import { type ConsoleServer, createConsole } from '../../tools/console/server/app.ts';
import type { Catapult } from '../../tools/console/server/catapult.ts';
import { createSessions, type Role, type Sessions } from '../../tools/console/server/sessions.ts';
import { expectAsDescribed } from './api-answers.ts';

const opened: ConsoleServer[] = [];
export async function closeConsoles(): Promise<void> {
  for (const console_ of opened.splice(0)) await console_.close();
}

/** The fake wall clock of all test consoles. */
export const now = { ms: 1_000_000 };

async function openConsole(catapult: Catapult | null): Promise<{ console_: ConsoleServer; sessions: Sessions }> {
  const sessions = createSessions({ wallNowMs: () => now.ms });
  const console_ = await createConsole({
    version: '0.0.1',
    pageFolder: join('no', 'page'),
    sessions,
    feed: { watch: () => () => {} },
    canSteer: true,
    hosts: [],
    tls: null,
    mode: () => (catapult === null ? ('watch' as const) : ('catapult' as const)),
    swarmId: () => null,
    wallNowMs: () => now.ms,
    source: () => null,
    catapult,
    onStarted() {},
    watchedWords: () => [],
    nextLink: 'Ask for another one.',
    after: () => () => {},
    order: async ({ order }) =>
      order === 'stop' ? ok({ command: 'quilt-swarm stop' }) : fail({ code: 'QUILT_NOT_RUNNING', message: 'no' }),
  });
  opened.push(console_);
  return { console_, sessions };
}

export interface Told {
  readonly status: number;
  readonly body: Record<string, unknown>;
  readonly headers: Record<string, unknown>;
}

export interface Given {
  readonly headers?: Record<string, string>;
  readonly body?: unknown;
  /** A raw request body. */
  readonly text?: string;
}

/**
 * Returns a console, optionally backed by `catapult`, and a client with a token of the given role. Every response is
 * validated against the OpenAPI document.
 */
export async function consoleLab(role: Role = 'operator', catapult: Catapult | null = null) {
  const { console_, sessions } = await openConsole(catapult);
  const token = sessions.token(role);
  const bearer = (secret = token): Record<string, string> => ({ authorization: `Bearer ${secret}` });
  const ask = async (method: 'GET' | 'POST' | 'PUT', url: string, { headers = bearer(), body, text }: Given = {}): Promise<Told> => {
    const payload = text ?? (body === undefined ? undefined : JSON.stringify(body));
    const type = payload === undefined ? {} : { 'content-type': 'application/json' };
    const answer = await console_.app.inject({
      method,
      url,
      headers: { host: '127.0.0.1', ...type, ...headers },
      ...(payload === undefined ? {} : { payload }),
    });
    expectAsDescribed(method, url, answer.statusCode, answer.body);
    return {
      status: answer.statusCode,
      body: answer.body.startsWith('{') ? (JSON.parse(answer.body) as Told['body']) : {},
      headers: answer.headers,
    };
  };
  return { sessions, token, bearer, ask, app: console_.app };
}
