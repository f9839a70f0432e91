// Names the identifiers that servers write to their logs.

import type { Culprit, Identifier, IdentifierKind } from '../../../base/trace/session-history.ts';

export const IDENTIFIER_LABELS: Readonly<Record<IdentifierKind, string>> = {
  traceId: 'Trace ID',
  requestId: 'Request ID',
  callId: 'Call-ID',
  h323CallId: 'H.323 call ID',
  h323Alias: 'H.323 alias',
  sessionId: 'Session ID',
  iceUsername: 'ICE username',
  ssrc: 'SSRC',
};

export const identifierText = (identifier?: Identifier): string =>
  identifier === undefined ? '' : `${IDENTIFIER_LABELS[identifier.kind]} ${identifier.value}`;

/** Returns what to search for in a server's log. For an error that is about another member, that is the member's call. */
export const searchText = (own: Identifier | undefined, culprit: Required<Culprit> | undefined): string =>
  culprit === undefined ? identifierText(own) : `${identifierText(culprit.identifier)} of ${culprit.name}`;

/** The tables of a report know a meeting by its index. */
export const meetingText = ({ index, name }: { readonly index: number; readonly name: string }): string =>
  name === String(index) ? name : `${name} (meeting ${index})`;
