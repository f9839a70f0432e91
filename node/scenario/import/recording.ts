// The intermediate form of a recording: a sequence of requests. HAR files and command lines are converted to it before
// they become a scenario (journey.ts). Texts are stored as they were sent and are not templates, unless `variables` is
// set.

export type RecordedHeader = readonly [name: string, value: string];

/** A server executes a request with this key only once, and replays the response to later requests with the same key. */
export const IDEMPOTENCY_HEADER = /^(x-)?idempotency-key$/i;

export interface RecordedPart {
  readonly name: string;
  readonly text: string;
  /** For a file: its name and content type. */
  readonly file?: string | undefined;
  readonly type?: string | undefined;
  /** The file's path relative to the scenario, as ./path. */
  readonly path?: string | undefined;
}

export type RecordedBody =
  /** Interpreted according to the content type. */
  { readonly text: string } | { readonly parts: readonly RecordedPart[] } | { readonly path: string };

export interface RecordedResponse {
  /** The final URL, if redirects were followed. */
  readonly url?: string | undefined;
  /** The absolute target of a redirect that is not followed. */
  readonly location?: string | undefined;
  readonly status: number;
  readonly headers: readonly RecordedHeader[];
  /** True if the response had JSON that the recording lacks. */
  readonly isBodyLost?: boolean;
  /** Empty if the recording has no body. */
  readonly text: string;
}

export interface RecordedRequest {
  readonly method: string;
  /** An absolute http or https URL. */
  readonly url: string;
  readonly headers: readonly RecordedHeader[];
  readonly body: RecordedBody | null;
  readonly response: RecordedResponse | null;
  readonly startMs?: number;
  /** The cookies that the request carried, each as NAME=VALUE. */
  readonly cookies?: readonly string[];
  /** Those of them that a script of the page has set. */
  readonly pageCookies?: readonly string[] | undefined;
  /** The cookies that the response and its redirects set. */
  readonly setCookies?: readonly string[];
  /** Think time before the next request, or 0. */
  readonly thinkMs: number;
  /** Set for a request that the user chose singly, and expects to be sent as it is. */
  readonly isExact?: boolean;
  /** Captures that later requests already refer to, in scenario syntax. */
  readonly captures?: Readonly<Record<string, unknown>>;
  /** Scenario keys for this request only: timeout, retries, expect. */
  readonly requestOptions?: Readonly<Record<string, unknown>>;
  readonly login?: { readonly kind: 'basic' | 'digest'; readonly user: string; readonly password: string } | undefined;
}

export interface RecordedMessage {
  readonly isSent: boolean;
  /** Base64 for a binary message. */
  readonly text: string;
  readonly isBinary?: boolean;
  readonly atMs: number;
}

/** A recorded WebSocket connection, or a session that also used HTTP. */
export interface RecordedSocket {
  readonly url: string;
  readonly headers: readonly RecordedHeader[];
  /** Set for a session, whose `url` is that of its service. */
  readonly protocol?: 'sockjs' | 'socket.io';
  readonly transports?: readonly string[] | undefined;
  /** Says where the imported session differs from the recorded one. */
  readonly notes?: readonly string[];
  readonly startMs: number;
  readonly pageCookies?: readonly string[] | undefined;
  /** The messages in both directions. */
  readonly messages: readonly RecordedMessage[];
}

export interface RequestRecording {
  /** Name of the scenario. Only letters, digits and dashes are kept. */
  readonly name: string;
  /** The source file, for the opening comment. */
  readonly sourceFile: string;
  readonly requests: readonly RecordedRequest[];
  readonly sockets?: readonly RecordedSocket[];
  /** Origins that followed redirects lead to. */
  readonly redirectOrigins?: readonly string[];
  /** Additional behavior keys: cookies, redirects, insecureTls. */
  readonly options: Readonly<Record<string, unknown>>;
  readonly notes: readonly string[];
  /** If set, the texts already refer to these variables (${vars.X}), and a literal `${` in them is escaped. */
  readonly variables?: Readonly<Record<string, string>>;
}
