// What the recordings lab needs to know of a web application: how to start it, how a person uses it, and how to read
// the outcome from its own data. Every visit logs in, creates one object and uses that object once.

import { execFile } from 'node:child_process';
import { DatabaseSync } from 'node:sqlite';
import { promisify } from 'node:util';
import type { Page } from 'playwright-core';

export const USER = 'tester';
export const PASSWORD = 'lab-password-1';

export interface Site {
  /** Holds the configuration and the data. It is also the home and the working folder of the application. */
  readonly folder: string;
  readonly port: number;
  readonly url: string;
}

export interface Outcome {
  /** How often each created object was used, by its name or ID. */
  readonly uses: Readonly<Record<string, number>>;
  /** The number of WebSocket conversations that had their effect. */
  readonly conversations: number;
}

export interface Application {
  /** Writes the configuration, creates the account, and returns the command that serves the site. */
  configure(site: Site): Promise<readonly string[]>;
  /** Creates what the visit needs, once the server runs. */
  populate?(site: Site): Promise<void>;
  visit(page: Page): Promise<void>;
  outcome(site: Site, log: string): Outcome;
}

/** Returns the arguments of `env` that keep a command away from the files of the real home folder. */
export const atHome = ({ folder }: Site, command: readonly string[]): string[] => [`HOME=${folder}`, ...command];

export async function runAt(site: Site, command: readonly string[]): Promise<void> {
  await promisify(execFile)('env', atHome(site, command), { cwd: site.folder });
}

/** For a server that must not run as root. Under root, gives the site's files to `nobody`, and returns a command that runs as that user. */
export async function unprivileged(site: Site, command: readonly string[]): Promise<readonly string[]> {
  if (process.getuid?.() !== 0) return command;
  await runAt(site, ['chown', '-R', 'nobody', site.folder]);
  return ['setpriv', '--reuid=nobody', '--regid=nogroup', '--clear-groups', ...command];
}

/** `query` selects the columns `id` and `uses`. */
export function usesInDatabase(path: string, query: string): Outcome['uses'] {
  const database = new DatabaseSync(path, { readOnly: true, timeout: 30_000 });
  try {
    const rows = database.prepare(query).all();
    return Object.fromEntries(rows.map(({ id, uses }) => [id, uses]));
  } finally {
    database.close();
  }
}

/** Performs an action, and waits for the whole response to the request that it causes. */
export async function untilAnswered(page: Page, method: string, url: RegExp, action: () => Promise<unknown>): Promise<void> {
  const finished = page.waitForEvent('requestfinished', (request) => request.method() === method && url.test(request.url()));
  await Promise.all([finished, action()]);
}
