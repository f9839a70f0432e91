// Causes of errors in words, for whoever reads the verdict: what happened, where, and what to do about it in this
// program's terms. The causes themselves (base/network-cause.ts) are short and stable because reports group by them.
// What is not listed here has a cause that reads as words, and an example that says more than any.

import { withoutAdvice } from '../base/network-cause.ts';
import type { ErrorCount } from './stats-types.ts';
import { formatCount } from './units.ts';

interface Words {
  readonly text: string;
  readonly remedy: string | null;
  /** Instead, where nothing is answered at all: then less load is no help. */
  readonly deadRemedy?: string;
}

const HANGS = 'it takes connections and answers nobody: look there for what the service hangs on';
const NO_CONNECTION: Words = {
  text: 'no connection in time',
  remedy: 'is the address right, and does a firewall let this machine through?',
};

/** Causes of what nothing came back to. */
const SILENT_WORDS: Readonly<Record<string, Words>> = {
  'connect-refused': { text: 'connection refused', remedy: 'start the service, or mend its address or port under `targets`' },
  'connect-timeout': NO_CONNECTION,
  timeout: { text: 'no answer in time', remedy: 'put fewer endpoints on it, or give it longer with `timeout`', deadRemedy: HANGS },
  unanswered: {
    text: 'no answer before the endpoints left',
    remedy: 'put fewer endpoints on it, or let them stay longer',
    deadRemedy: HANGS,
  },
  'never-sent': {
    text: 'requests that were due were never sent, as answers took longer than `every`',
    remedy: 'share the rate among more endpoints, if the target is to be asked all the same',
    deadRemedy: HANGS,
  },
  unreachable: { text: 'the network has no way there', remedy: 'is this machine in the right network, or does it need a VPN or `proxy`?' },
  dns: { text: 'the host name does not resolve', remedy: 'check its spelling under `targets`, and the name server of this machine' },
  reset: {
    text: 'the connection was cut',
    remedy: 'its log may say why; a proxy or load balancer between may have a limit',
    deadRemedy: 'if it speaks TLS, write https:// or wss://; else its log may say why',
  },
  'proxy-refused': { text: 'the proxy refused', remedy: 'check `proxy` and its login' },
};
/** The request was never taken, whatever the cause says. */
const NEVER_CONNECTED = /: no connection (within|for) /;
/** A connection was there, and the upgrade to a WebSocket was not answered on it. */
const NO_UPGRADE = /: no answer to the upgrade /;
/** UDP: a wrong port is as silent as a gatekeeper that hangs. */
const NO_RAS = /: no answer of the gatekeeper/;
const NO_GATEKEEPER: Words = {
  text: 'no answer of the gatekeeper',
  remedy: 'does it run, is that its port for RAS (mostly 1719), and does a firewall let UDP through?',
};

/** Causes of answers that were none, or not the right ones; what stands behind a colon or is a number is filled in. */
const ANSWERED_WORDS: readonly (readonly [RegExp, Words])[] = [
  [/^status-(401|403|407)$/, { text: 'answered $1', remedy: 'check how the endpoints log in' }],
  [
    /^status-(3\d\d)$/,
    {
      text: 'redirected ($1)',
      remedy: 'who is not logged in is often sent to a login page; if this is as it should be, say so with `expect`',
    },
  ],
  [/^status-404$/, { text: 'answered 404', remedy: 'check what the scenario asks for there' }],
  [/^status-429$/, { text: 'answered 429', remedy: 'it limits how much one client may ask' }],
  [/^status-(5\d\d)$/, { text: 'answered $1', remedy: 'its log may say why' }],
  [/^status-(\d+)$/, { text: 'answered $1', remedy: null }],
  [/^check-failed:(.*)$/s, { text: "the check '$1' did not hold", remedy: null }],
  [
    /^capture-failed:(.*)$/s,
    { text: "an answer had nothing for the capture '$1'", remedy: 'compare where it looks with the answer, which stands under ERRORS' },
  ],
  [
    /^redirect-refused$/,
    { text: "a redirect led to a place that is not among the run's targets", remedy: 'write it under `targets` if load may go there' },
  ],
  [/^auth-rejected$/, { text: 'auth rejected', remedy: 'check user and password under `auth`' }],
  [/^redirect-limit$/, { text: 'too many redirects', remedy: null }],
  [/^garbage$/, { text: 'the answer made no sense', remedy: 'is the port right, and is this the protocol that it speaks?' }],
  [/^message$/, { text: 'a message said that something went wrong', remedy: null }],
  [
    /^closed-1006$/,
    { text: 'the connection was lost', remedy: 'the log of the target may say why; endpoints come back when they have `reconnect`' },
  ],
  [/^closed-1009$/, { text: 'a message was too large for one side', remedy: 'what endpoints take is `messageBytesMax`' }],
  [/^closed-(\d+)$/, { text: 'closed by the target with $1', remedy: 'endpoints come back when they have `reconnect`' }],
  [
    /^dtls-closed$/,
    {
      text: 'the target hung up',
      remedy:
        'some servers do when the publisher leaves: let it stay longer than its viewers; endpoints come back when they have `reconnect`',
    },
  ],
  [/^consent-expired$/, { text: 'the media server stopped answering', remedy: 'does it still run? Its log may say why' }],
  [/^media-stopped$/, { text: 'media stopped', remedy: 'do the server and the publisher still run?' }],
  [/^restart-refused$/, { text: 'ICE was not restarted', remedy: 'not every server can: leave out `ice.restartEvery`' }],
];

/** Node's and OpenSSL's words for a server that does not speak TLS at all. */
const NO_TLS = /wrong version|packet length|unknown protocol|http request|before secure TLS connection was established/i;
/** Around what it says, OpenSSL tells its thread, a number, and the place in its source. */
const OPENSSL_FRAME = /^[\dA-F]+:error:[\dA-F]+:[^:]*:(.*?):[^: ]+:\d+:\s*$/s;
const TLS: Words = {
  text: 'the certificate is not accepted',
  remedy:
    'for a private root certificate set NODE_EXTRA_CA_CERTS=FILE before the command, or `tls: { ca: FILE }` in the behavior; `insecureTls: true` accepts any',
};
const OTHER_NAME = /altnames/i;
const NAME: Words = {
  text: 'the certificate is of another name',
  remedy: 'write that name under `targets`, or `tls: { serverName: NAME }`',
};
const PLAIN: Words = { text: 'it does not speak TLS', remedy: 'write http:// or ws://, or the port that speaks TLS' };

export interface Trouble {
  /** What happened, with the detail that decides what to do. */
  readonly text: string;
  /** host:port; null where the example does not say. */
  readonly place: string | null;
  readonly remedy: string | null;
  readonly deadRemedy: string | null;
  /** Nothing came back. */
  readonly isSilence: boolean;
}

/** Examples of endpoints say `NAME at HOST:PORT: what the system said`; the second form is Node's own, the third H.323's. */
const placeIn = (example: string): string | null =>
  /(?:^| )at (\S+): /.exec(example)?.[1] ?? /ECONNREFUSED (\S+:\d+)/.exec(example)?.[1] ?? /^(\S+:\d+): E[A-Z]+/.exec(example)?.[1] ?? null;

function silentWords(cause: string, example: string, place: string | null): Words | undefined {
  if (cause === 'tls') {
    const { text, remedy } = NO_TLS.test(example) ? PLAIN : OTHER_NAME.test(example) ? NAME : TLS;
    const detail = place === null ? example : example.slice(example.indexOf(`at ${place}: `) + place.length + 5);
    return { text: `${text} (${withoutAdvice(detail).replace(OPENSSL_FRAME, '$1')})`, remedy };
  }
  if (NEVER_CONNECTED.test(example)) return NO_CONNECTION;
  if (NO_RAS.test(example)) return NO_GATEKEEPER;
  if (NO_UPGRADE.test(example)) return { text: 'no answer to the upgrade', remedy: HANGS };
  return Object.hasOwn(SILENT_WORDS, cause) ? SILENT_WORDS[cause] : undefined;
}

/** A WebSocket server that wants more than a WebSocket says it so. */
const UPGRADE_REFUSED = /^the upgrade was answered with 400/;
const NO_PLAIN_SOCKET: Words = {
  text: 'the upgrade to a WebSocket was answered 400',
  remedy:
    'a Socket.IO server wants `protocol: socket.io` in the behavior, which asks for /socket.io/?EIO=4&transport=websocket and begins with 40; others may want `subprotocols` or `headers`',
};

/** Of WHIP and WHEP. */
const OFFER_NOT_FOUND = /^offer answered 404/;
const NO_STREAM: Words = {
  text: 'answered 404',
  remedy: 'is the address that of WHIP or WHEP (at MediaMTX /NAME/whip and /NAME/whep), and is the stream published before viewers come?',
};

function answeredWords(cause: string, example: string): Words {
  if (OFFER_NOT_FOUND.test(example)) return NO_STREAM;
  if (UPGRADE_REFUSED.test(example)) return NO_PLAIN_SOCKET;
  for (const [pattern, { text, remedy }] of ANSWERED_WORDS) if (pattern.test(cause)) return { text: cause.replace(pattern, text), remedy };
  return { text: cause.replaceAll('-', ' '), remedy: null };
}

export function troubleOf({ cause: told, example }: Pick<ErrorCount, 'cause' | 'example'>): Trouble {
  const cause = told.replace(/^register-/, '');
  const place = placeIn(example);
  const silent = silentWords(cause, example, place);
  const { text, remedy, deadRemedy = remedy } = silent ?? answeredWords(cause, example);
  return { text, remedy, deadRemedy, place, isSilence: silent !== undefined };
}

/** Who never got in was refused there; what others met later is often more frequent. */
const LOGIN_REFUSED = /^(register-)?status-(401|403|407)$/;

/** Of all errors the one that kept endpoints out, the commonest for all that is known. */
export function keptOutBy<T extends Pick<ErrorCount, 'cause' | 'count'>>(errors: readonly T[]): T | null {
  const refusals = errors.filter(({ cause }) => LOGIN_REFUSED.test(cause));
  return (refusals.length > 0 ? refusals : errors).reduce<T | null>(
    (most, error) => (most !== null && most.count >= error.count ? most : error),
    null,
  );
}

/** One line for a sentence, of so many errors in all. */
export function troubleText(error: ErrorCount, total: number): string {
  const { text, place } = troubleOf(error);
  const counts = `${formatCount(error.count)} of ${formatCount(total)} errors`;
  return place === null ? `${text}, ${counts} (${error.example})` : `${text} at ${place}, ${counts}`;
}

const GENERATOR_WORDS: Readonly<Record<string, string>> = {
  'cannot-render': 'a name in `${...}` had no value',
  'target-refused': "a place was not among the run's targets",
  'invalid-request': 'a request could not be sent as it was written',
  'memory-exhausted': 'too many large answers were being read at once',
  'sockets-exhausted': 'this machine had no socket or port left',
  'register-sockets-exhausted': 'this machine had no socket or port left to register from',
  'listen-port': 'this machine could not listen at a port',
};

/** What the generator itself did wrong. */
export function generatorText({ cause, count }: Pick<ErrorCount, 'cause' | 'count'>): string {
  // It is counted for each endpoint that it ran.
  if (cause === 'worker-died') return `a worker process died with ${formatCount(count)} ${count === 1 ? 'endpoint' : 'endpoints'}`;
  const text = Object.hasOwn(GENERATOR_WORDS, cause) ? GENERATOR_WORDS[cause] : cause.replaceAll('-', ' ');
  return `${text}, ${count === 1 ? 'once' : `${formatCount(count)} times`}`;
}
