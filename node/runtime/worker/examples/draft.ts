// Copies what a session remembers at one moment. A draft is raw and cheap, because a better one often replaces it before
// it is masked. It never leaves its worker.

import type { Culprit, ExampleWriter, HistorySource, IdentifierKind, SessionAddress } from '../../../base/trace/session-history.ts';
import type { Trace, TraceEvent } from '../../../base/trace/trace.ts';
import type { PlannedSession } from '../../../plan/plan-types.ts';
import type { AudioClip } from '../../../protocols/media/history/audio-recording.ts';
import type { MediaHistory } from '../../../protocols/media/history/media-history.ts';
import type { SessionSecrets } from '../session-secrets.ts';

/** What the sampler needs of a session. */
export interface SampledSession {
  readonly planned: PlannedSession;
  readonly dueMs: number;
  /** T0, in clock time. */
  readonly runStartMs: number;
  /** The most recently active source is first. */
  readonly historySources: readonly HistorySource[];
  /** Its own, and those of the user that started it. */
  readonly secrets: readonly SessionSecrets[];
  readonly isHealthy: boolean;
  readonly meetingName?: string | undefined;
  readonly mediaHistory?: MediaHistory | undefined;
}

/** Clients reuse their buffers. */
const withOwnBody = (event: TraceEvent): TraceEvent =>
  event.kind === 'message' && event.body instanceof Uint8Array ? { ...event, body: Buffer.from(event.body) } : event;

export class Draft implements ExampleWriter {
  readonly session: SampledSession;
  readonly events: { readonly atMs: number; readonly event: TraceEvent }[] = [];
  readonly identifiers: { readonly kind: IdentifierKind; readonly value: string }[] = [];
  readonly addresses: SessionAddress[] = [];
  readonly secrets = new Set<string>();
  /** It is not copied, so the example also shows the seconds that follow. */
  readonly mediaHistory: MediaHistory | undefined;
  readonly recentAudio: AudioClip | null;
  omittedEvents = 0;
  /** It is called when the example is built, because more may be known by then. */
  culprits: (() => readonly Culprit[]) | undefined;
  /** Events before this time may contain a secret that is no longer known. */
  readonly #safeFromMs: number;

  constructor(session: SampledSession, onFault: (error: unknown) => void) {
    this.session = session;
    this.mediaHistory = session.mediaHistory;
    this.recentAudio = session.mediaHistory?.recentAudio() ?? null;
    this.#safeFromMs = Math.max(...session.secrets.map(({ knownFromMs }) => knownFromMs));
    for (const source of session.historySources) {
      try {
        source.writeHistory(this);
      } catch (error) {
        onFault(error);
      }
    }
    this.learnSecrets();
    // The session is about to capture values from its latest response.
    setImmediate(() => this.learnSecrets());
  }

  learnSecrets(): void {
    for (const secrets of this.session.secrets) for (const value of secrets.recent()) this.secrets.add(value);
  }

  traceAt(atMs: number): Trace {
    return (event) => (atMs >= this.#safeFromMs ? void this.events.push({ atMs, event: withOwnBody(event) }) : this.omit(1));
  }

  identify(kind: IdentifierKind, value: string): void {
    this.identifiers.push({ kind, value });
  }

  address(address: SessionAddress): void {
    this.addresses.push(address);
  }

  mask(value: string): void {
    this.secrets.add(value);
  }

  omit(count: number): void {
    this.omittedEvents += count;
  }
}
