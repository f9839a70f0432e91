// Defines and validates `--console` and its related flags, which every command that runs a node accepts. `console --listen`
// shares the TLS rules: traffic on a non-loopback address can be intercepted, so it requires a certificate or an explicit --insecure.

import { readFileSync } from 'node:fs';
import { Option } from 'commander';
import type { Problem } from '../../base/errors.ts';
import { fail, ok, type Result } from '../../base/errors.ts';
import type { ListenAddress } from '../../base/host-port.ts';
import { listenArgument, repeated } from '../finish.ts';

const LOOPBACK = /^(127\.\d+\.\d+\.\d+|::1|localhost)$/;

export interface ListenFlags {
  readonly listen: ListenAddress;
  readonly tlsCert?: string | undefined;
  readonly tlsKey?: string | undefined;
  readonly insecure?: boolean | undefined;
}

/** `prefix` is the prefix of the flags that the hints name. Fails with QUILT_CONSOLE_TLS. */
export function tlsOf(
  { listen, tlsCert, tlsKey, insecure }: ListenFlags,
  prefix = '--',
): Result<{ readonly cert: string; readonly key: string } | null> {
  const tlsFailure = (message: string, hint: string): Result<never> => fail({ code: 'QUILT_CONSOLE_TLS', message, hint });
  if (tlsCert !== undefined && tlsKey !== undefined) {
    try {
      return ok({ cert: readFileSync(tlsCert, 'utf8'), key: readFileSync(tlsKey, 'utf8') });
    } catch (error) {
      return tlsFailure(`cannot read the certificate or key: ${(error as Error).message}`, 'both must be PEM files');
    }
  }
  if ((tlsCert ?? tlsKey) !== undefined)
    return tlsFailure('TLS needs both a certificate and a key', `${prefix}tls-cert FILE ${prefix}tls-key FILE`);
  if (LOOPBACK.test(listen.host) || insecure === true) return ok(null);
  return tlsFailure(
    `unencrypted traffic on ${listen.host} can be intercepted`,
    `use ${prefix}tls-cert and ${prefix}tls-key, or ${prefix}insecure if the network is trusted (an ssh -L tunnel needs neither)`,
  );
}

export interface ConsoleFlags {
  /** True selects a free loopback port. */
  readonly console?: ListenAddress | true;
  readonly consoleHost?: readonly string[];
  readonly consoleShare?: boolean;
  readonly consoleToken?: boolean;
  readonly consoleOperatorToken?: boolean;
  readonly consoleTlsCert?: string;
  readonly consoleTlsKey?: string;
  readonly consoleInsecure?: boolean;
}

const ANY_PORT: ListenAddress = { host: '127.0.0.1', port: 0 };

const LISTEN_ADDRESS = /^(.+:)?\d{1,5}$/;

export const consoleOptions = (): Option[] => [
  new Option('--console [host:port]', 'serve the web console and print its URL (default: a free port on localhost)').argParser(
    listenArgument,
  ),
  new Option('--console-host <name>', 'hostname that browsers use, if it differs from the listen address; repeatable').argParser(repeated),
  new Option('--console-share', 'also print a read-only link'),
  new Option('--console-token', 'print a read-only API token'),
  new Option('--console-operator-token', 'print an API token with the same control permissions as the console'),
  new Option('--console-tls-cert <file>', 'TLS certificate, needed to listen on a non-loopback address'),
  new Option('--console-tls-key <file>', 'TLS private key'),
  new Option('--console-insecure', 'allow a non-loopback address without TLS'),
];

/** The address is optional, so Commander would take a following scenario or ticket for it. This inserts the default. */
export const withConsoleDefault = (argv: readonly string[]): string[] =>
  argv.flatMap((word, index) => (word === '--console' && !LISTEN_ADDRESS.test(argv[index + 1] ?? '') ? ['--console=127.0.0.1:0'] : [word]));

export const listenFlags = (flags: ConsoleFlags) => ({
  listen: typeof flags.console === 'object' ? flags.console : ANY_PORT,
  tlsCert: flags.consoleTlsCert,
  tlsKey: flags.consoleTlsKey,
  insecure: flags.consoleInsecure,
});

/** Validates the console flags before anything starts. */
export function consoleProblems(flags: ConsoleFlags): readonly Problem[] {
  if (flags.console === undefined) {
    const [orphaned] = Object.keys(flags).filter((name) => /^console./.test(name));
    if (orphaned === undefined) return [];
    const flag = `--${orphaned.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)}`;
    return [{ code: 'QUILT_CONSOLE_FLAG', message: `${flag} requires --console`, hint: 'add --console' }];
  }
  const tls = tlsOf(listenFlags(flags), '--console-');
  return tls.ok ? [] : tls.problems;
}

export interface NodeConsoleInit {
  /** Run folder or data folder. */
  readonly folder: string;
  /** Whether the folder has the operator's key. */
  readonly canSteer: boolean;
  readonly print: (text: string) => void;
}

/** Starts the console if the flags ask for one, and returns a function that closes it. The console's layer implements this. */
export type OpenConsole = (flags: ConsoleFlags, init: NodeConsoleInit) => Promise<() => Promise<void>>;
