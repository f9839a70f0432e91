// Formats the core's report events as notes for the event list, using the nodes' display names.

import type { NodeReportEvent } from '../core/events.ts';
import type { NodeId } from '../core/messages.ts';
import type { NodeState } from '../core/state.ts';
import { isObserverNode, nodeName } from '../core/view.ts';
import { scaleCommandText } from '../results/judge/notes/scale-command-text.ts';
import type { Note, SpanMark } from '../results/measure/notes.ts';
import { plural } from '../stats/units.ts';

export interface EventNote extends Note {
  readonly atSwarmMs: number;
  /** Sequence number of the note on this node, from 1. */
  readonly number: number;
}

const formatSeconds = (ms: number): string => `${(ms / 1000).toFixed(1)} s`;

const info = (kind: Note['kind'], text: string, spans?: SpanMark[]): Note => ({ kind, level: 'info', text, ...(spans && { spans }) });
const warning: typeof info = (kind, text, spans) => ({ ...info(kind, text, spans), level: 'warning' });

/** There is one election span at a time, which the next coordinator ends regardless of which one fell silent. */
const electionSpans = (is: SpanMark['is'], agoMs = 0): SpanMark[] => [{ kind: 'election', key: 'coordinator', is, agoMs }];

/** A loss lasts from the node's last contact until others claim its shards or, if it had none, until it was declared down. */
const lossSpans = ({ node, silentMs, shards }: Extract<NodeReportEvent, { event: 'down' }>): SpanMark[] => [
  { kind: 'loss', key: node, is: shards === 0 ? 'whole' : 'begin', agoMs: silentMs },
];

function scaledNote({ group, factor, fromMs, agoMs }: Extract<NodeReportEvent, { event: 'scaled' }>): Note {
  const spans: SpanMark[] = [{ kind: 'scale', key: group, is: factor === 1 ? 'end' : 'begin', agoMs }];
  return info('scale', `operator: ${scaleCommandText({ group, factor })} from ${Math.round(fromMs / 1000)} s`, spans);
}

function movedNote(report: Extract<NodeReportEvent, { event: 'moved' | 'moved-more' }>, nameOf: (node: NodeId) => string): Note {
  const key = String(report.handover);
  const shards = plural(report.shards, 'shard');
  if (report.event === 'moved-more') {
    const text = `${shards} more moved between ${plural(report.pairs, 'pair')} of nodes`;
    return info('move', text, [{ kind: 'move', key, is: 'goes-on' }]);
  }
  const spans: SpanMark[] = [{ kind: 'move', key, is: report.isFirst ? 'begin' : 'goes-on' }];
  return info('move', `${shards} moved from ${nameOf(report.from)} to ${nameOf(report.to)}`, spans);
}

/** Omits the duration, which differs slightly between nodes and is shown as the length of the span. */
function takenOverNote(report: Extract<NodeReportEvent, { event: 'taken-over' }>, nameOf: (node: NodeId) => string): Note {
  const { handover, shards, lost } = report;
  const spans: SpanMark[] = [
    { kind: 'move', key: String(handover), is: 'end' },
    ...lost.map((node): SpanMark => ({ kind: 'loss', key: node, is: 'end' })),
  ];
  const ownersSuffix = lost.length === 0 ? '' : ` of ${lost.map(nameOf).join(', ')}`;
  return info('move', `${plural(shards, 'shard')}${ownersSuffix} ${shards === 1 ? 'is' : 'are'} taken over`, spans);
}

/** Converts a report event of the core to a line of the event list. */
export function noteOf(report: NodeReportEvent, nameOf: (node: NodeId) => string, self: NodeId): Note {
  switch (report.event) {
    case 'became-coordinator':
      return info('election', `${nameOf(self)} became coordinator in term ${report.term}`, electionSpans('goes-on'));
    case 'lost-coordination': {
      const text = `${nameOf(self)} is no longer coordinator of term ${report.term}: ${report.reason}`;
      return warning('election', text, electionSpans('goes-on'));
    }
    case 'coordinator':
      return info('election', `${nameOf(report.node)} is coordinator (term ${report.term})`, electionSpans('end'));
    case 'coordinator-silent': {
      const text = `the coordinator ${nameOf(report.node)} has been silent for ${formatSeconds(report.silentMs)}`;
      return warning('election', text, electionSpans('goes-on', report.silentMs));
    }
    case 'coordinator-heard':
      return info('election', `the coordinator ${nameOf(report.node)} is reachable again`, electionSpans('end'));
    case 'committee':
      return info('election', `the voters are ${report.voters.map(nameOf).join(', ')}`);
    case 'redundancy':
      return report.warning === null ? info('election', 'the run no longer depends on a single node') : warning('election', report.warning);
    case 'joined':
      return info('join', `${nameOf(report.node)} joined`);
    case 'down':
      return warning('loss', `${nameOf(report.node)} is lost: silent for ${formatSeconds(report.silentMs)}`, lossSpans(report));
    case 'back':
      return info('loss', `${nameOf(report.node)} rejoined`, [{ kind: 'loss', key: report.node, is: 'end' }]);
    case 'left': {
      const text = `${nameOf(report.node)} is leaving and releases ${plural(report.claims, 'shard')}: ${report.reason}`;
      return warning('leave', text);
    }
    case 'moved':
    case 'moved-more':
      return movedNote(report, nameOf);
    case 'taken-over':
      return takenOverNote(report, nameOf);
    case 'phase': {
      const detail = report.message === '' ? (report.reason ?? '') : report.message;
      return info('phase', `${report.phase}${detail === '' ? '' : `: ${detail}`}`);
    }
    case 'lapsed':
      return warning('trouble', `lease expired: ${nameOf(self)} stopped ${plural(report.claims, 'shard')}`);
    case 'refused':
      return warning('trouble', `refused ${report.count} x ${report.what}`);
    case 'clock-jumped': {
      const direction = report.byMs > 0 ? 'forward' : 'back';
      const text = `the wall clock of this machine was set ${direction} by ${formatSeconds(Math.abs(report.byMs))}`;
      return warning('trouble', text);
    }
    case 'scaled':
      return scaledNote(report);
    case 'trouble':
      return { kind: 'trouble', level: 'error', text: `${nameOf(report.node)} ${report.message}` };
    case 'warning':
      return warning('trouble', report.message);
    case 'problem':
      return { kind: 'trouble', level: 'error', text: report.message };
  }
}

/** The events that a node derives from log entries without a time. */
const UNDATED_EVENTS: ReadonlySet<NodeReportEvent['event']> = new Set([
  'coordinator',
  'committee',
  'joined',
  'down',
  'left',
  'moved',
  'moved-more',
  'taken-over',
  'trouble',
]);

/** A restarted node gets its first lease once it has every decision that it missed. */
const isCatchingUp = ({ config, chain, owner, bootedMs }: NodeState): boolean =>
  config.incarnation > 1 && chain.phase !== 'forming' && owner.grantUntilMs <= bootedMs;

/** Returns the swarm time that the log records for an event, if any. */
function loggedTimeOf({ chain }: NodeState, report: NodeReportEvent): number | undefined {
  if (report.event === 'scaled' && chain.t0SwarmMs !== null) return chain.t0SwarmMs + report.fromMs;
  if (report.event !== 'phase') return undefined;
  const entry = chain.decisions.findLast((decision) => decision.kind === 'phase' && decision.body.phase === report.phase);
  return entry?.kind === 'phase' ? entry.body.atSwarmMs : undefined;
}

/** Like `noteOf`, with what the node's state adds: when the event occurred, and whether an absence matters to the run. */
export function noteInContext(state: NodeState, report: NodeReportEvent): Note {
  const nameOf = (node: NodeId): string => nodeName(state, node);
  if (report.event === 'down' && isObserverNode(state, report.node))
    return info('leave', `${nameOf(report.node)} is offline; the run does not depend on it`);
  const note = noteOf(report, nameOf, state.config.self);
  if (report.event === 'back' && isObserverNode(state, report.node)) return info('join', note.text);
  if (UNDATED_EVENTS.has(report.event) && isCatchingUp(state)) return { ...note, text: `${note.text} (learned after a restart)` };
  const occurredSwarmMs = loggedTimeOf(state, report);
  return occurredSwarmMs === undefined ? note : { ...note, occurredSwarmMs };
}
