// An example is one session of a run, masked and bounded in size, as it travels through the swarm and as examples.json stores it.

import type { Culprit, Identifier, QualityPoint, SessionAddress } from '../../base/trace/session-history.ts';
import type { TraceEvent, TraceMessage } from '../../base/trace/trace.ts';

/** Why the session was kept. */
export type ExampleReason =
  | {
      readonly kind: 'error';
      readonly side: 'target' | 'generator';
      readonly cause: string;
      readonly text: string;
      readonly request?: string;
      /** The request asked the target to record its trace. Such examples are preferred, because their links lead somewhere. */
      readonly isTraced?: true;
    }
  | { readonly kind: 'slow'; readonly request: string; readonly durationMs: number }
  | {
      readonly kind: 'quality';
      readonly media: 'audio' | 'video';
      readonly score: number;
      /** The session was kept because its packets carried only silence, which does not lower a score. */
      readonly isSilent?: true;
    }
  | { readonly kind: 'healthy'; readonly hasSampledVideo?: true };

export interface ExampleMessage extends Omit<TraceMessage, 'body' | 'maskedWire'> {
  /** The start of a text body. */
  readonly body?: string;
  readonly bodyTruncated?: true;
  /** The first bytes of a binary body, in place of `body`. */
  readonly bodyHex?: string;
  /** A binary signaling message in Base64, with its secrets overwritten. */
  readonly wireBase64?: string;
}

export type ExampleEvent = (
  | ExampleMessage
  | Exclude<TraceEvent, TraceMessage>
  | { readonly kind: 'error'; readonly side: 'target' | 'generator'; readonly cause: string; readonly text: string }
) & { readonly atMs: number };

/** Who heard whom in the session's meeting. */
export interface HearingGrid {
  readonly participants: readonly string[];
  /** By listener and then by speaker: the fraction of the speech that was heard. Null if it was not expected or not measured. */
  readonly heard: readonly (readonly (number | null)[])[];
  /** The meeting had more participants than these. */
  readonly isPartial?: true;
}

export interface ExampleMedia {
  readonly atMs: number;
  readonly mediaType: 'audio/wav' | 'audio/ogg' | 'image/png' | 'image/jpeg';
  readonly base64: string;
}

/** Every `atMs` is relative to `startedAtUnixMs`. */
export interface Example {
  /** Unique in the run. It has only lowercase letters and digits. */
  readonly id: string;
  readonly reason: ExampleReason;
  readonly group: string;
  /** The endpoint type. */
  readonly type: string;
  readonly endpointIndex: number;
  /** The node's name, as in the table of nodes. It is empty until the example leaves its worker. */
  readonly node: string;
  readonly region?: string;
  readonly meeting?: { readonly index: number; readonly name: string };
  readonly startedAtUnixMs: number;
  /** When the reason occurred. */
  readonly atMs: number;
  /** The same moment, counted from the start of the load, if that was stored. */
  readonly sinceT0Ms?: number;
  readonly addresses: readonly SessionAddress[];
  /** The first one belongs to the request or call that the reason is about. */
  readonly identifiers: readonly Identifier[];
  /** The members that the error is about, such as the speakers that the session did not hear. */
  readonly culprits?: readonly Culprit[];
  /** In the order of their times. */
  readonly events: readonly ExampleEvent[];
  readonly omittedEvents: number;
  readonly quality?: readonly QualityPoint[];
  readonly hearing?: HearingGrid;
  /** Who saw whom: `heard` is by viewer and then by sender. */
  readonly seeing?: HearingGrid;
  readonly audio?: ExampleMedia;
  readonly picture?: ExampleMedia;
  /** Sentences that explain the requested audio and picture, or why they are missing. */
  readonly mediaNotes?: readonly string[];
  /** From the scenario's URL templates. Only http and https URLs occur. */
  readonly links?: readonly { readonly name: string; readonly url: string }[];
  /** It is not in examples.json, but is added from the run's server logs. */
  readonly serverLog?: ExampleLog;
}

/** The lines of the servers' logs that contain an identifier of a session. */
export interface ExampleLog {
  /** In the order of their times. `source` is HOST/LOG. */
  readonly lines: readonly { readonly unixMs: number; readonly source: string; readonly text: string }[];
  readonly omittedLines: number;
  /** The search did not reach the end of the logs. */
  readonly isPartial?: true;
}

/** What the scenario's `examples` asks for. */
export interface ExampleOptions {
  readonly bodies: boolean;
  readonly audio: boolean;
  readonly pictures: boolean;
  /** URL templates by name. */
  readonly links: Readonly<Record<string, string>>;
}

export const DEFAULT_EXAMPLE_OPTIONS: ExampleOptions = { bodies: false, audio: false, pictures: false, links: {} };
