// Formats the core's report events as notes for the event list, using the nodes' display names.

import type { NodeReportEvent } from '../core/events.ts';
import type { NodeId } from '../core/messages.ts';
import type { Note, SpanMark } from '../results/aggregate/notes.ts';
import { scaleCommandText } from '../results/summary/scale-command-text.ts';
import { plural } from '../stats/units.ts';

export interface EventNote extends Note {
  readonly atSwarmMs: number;
  /** Sequence number of the note on this node, from 1. */
  readonly number: number;
}

const seconds = (ms: number): string => `${(ms / 1000).toFixed(1)} s`;

/** There is one election span at a time, which the next coordinator ends regardless of which one fell silent. */
const election = (is: SpanMark['is'], agoMs = 0): SpanMark[] => [{ kind: 'election', key: 'coordinator', is, agoMs }];

/** A loss lasts from the node's last contact until others claim its shards or, if it had none, until it was declared down. */
const lossOf = ({ node, silentMs, shards }: Extract<NodeReportEvent, { event: 'down' }>): SpanMark[] => [
  { kind: 'loss', key: node, is: shards === 0 ? 'whole' : 'begin', agoMs: silentMs },
];

function scaledNote({ group, factor, fromMs, agoMs }: Extract<NodeReportEvent, { event: 'scaled' }>): Note {
  const spans: SpanMark[] = [{ kind: 'scale', key: group, is: factor === 1 ? 'end' : 'begin', agoMs }];
  return {
    kind: 'scale',
    level: 'info',
    text: `operator: ${scaleCommandText({ group, factor })} from ${Math.round(fromMs / 1000)} s`,
    spans,
  };
}

function movedNote(report: Extract<NodeReportEvent, { event: 'moved' | 'moved-more' }>, name: (node: NodeId) => string): Note {
  const key = String(report.handover);
  const shards = plural(report.shards, 'shard');
  if (report.event === 'moved-more') {
    const text = `${shards} more moved between ${plural(report.pairs, 'pair')} of nodes`;
    return { kind: 'move', level: 'info', text, spans: [{ kind: 'move', key, is: 'goes-on' }] };
  }
  const spans: SpanMark[] = [{ kind: 'move', key, is: report.isFirst ? 'begin' : 'goes-on' }];
  return { kind: 'move', level: 'info', text: `${shards} moved from ${name(report.from)} to ${name(report.to)}`, spans };
}

/** Omits the duration, which differs slightly between nodes and is shown as the length of the span. */
function takenOverNote(report: Extract<NodeReportEvent, { event: 'taken-over' }>, name: (node: NodeId) => string): Note {
  const { handover, shards, lost } = report;
  const spans: SpanMark[] = [
    { kind: 'move', key: String(handover), is: 'end' },
    ...lost.map((node): SpanMark => ({ kind: 'loss', key: node, is: 'end' })),
  ];
  const whose = lost.length === 0 ? '' : ` of ${lost.map(name).join(', ')}`;
  return { kind: 'move', level: 'info', text: `${plural(shards, 'shard')}${whose} ${shards === 1 ? 'is' : 'are'} taken over`, spans };
}

/** Converts a report event of the core to a line of the event list. */
export function noteOf(report: NodeReportEvent, name: (node: NodeId) => string, self: NodeId): Note {
  switch (report.event) {
    case 'became-coordinator':
      return {
        kind: 'election',
        level: 'info',
        text: `${name(self)} became coordinator in term ${report.term}`,
        spans: election('goes-on'),
      };
    case 'lost-coordination': {
      const text = `${name(self)} is no longer coordinator of term ${report.term}: ${report.reason}`;
      return { kind: 'election', level: 'warning', text, spans: election('goes-on') };
    }
    case 'coordinator':
      return {
        kind: 'election',
        level: 'info',
        text: `${name(report.node)} is coordinator (term ${report.term})`,
        spans: election('end'),
      };
    case 'coordinator-silent': {
      const text = `the coordinator ${name(report.node)} has been silent for ${seconds(report.silentMs)}`;
      return { kind: 'election', level: 'warning', text, spans: election('goes-on', report.silentMs) };
    }
    case 'coordinator-heard':
      return { kind: 'election', level: 'info', text: `the coordinator ${name(report.node)} is reachable again`, spans: election('end') };
    case 'committee':
      return { kind: 'election', level: 'info', text: `the voters are ${report.voters.map(name).join(', ')}` };
    case 'joined':
      return { kind: 'join', level: 'info', text: `${name(report.node)} joined` };
    case 'down':
      return {
        kind: 'loss',
        level: 'warning',
        text: `${name(report.node)} is lost: silent for ${seconds(report.silentMs)}`,
        spans: lossOf(report),
      };
    case 'back':
      return {
        kind: 'loss',
        level: 'info',
        text: `${name(report.node)} rejoined`,
        spans: [{ kind: 'loss', key: report.node, is: 'end' }],
      };
    case 'left': {
      const text = `${name(report.node)} is leaving and releases ${plural(report.claims, 'shard')}: ${report.reason}`;
      return { kind: 'leave', level: 'warning', text };
    }
    case 'moved':
    case 'moved-more':
      return movedNote(report, name);
    case 'taken-over':
      return takenOverNote(report, name);
    case 'phase': {
      const why = report.message === '' ? (report.reason ?? '') : report.message;
      return { kind: 'phase', level: 'info', text: `${report.phase}${why === '' ? '' : `: ${why}`}` };
    }
    case 'lapsed':
      return { kind: 'trouble', level: 'warning', text: `lease expired: ${name(self)} stopped ${plural(report.claims, 'shard')}` };
    case 'refused':
      return { kind: 'trouble', level: 'warning', text: `refused ${report.count} x ${report.what}` };
    case 'clock-jumped': {
      const way = report.byMs > 0 ? 'forward' : 'back';
      const text = `the wall clock of this machine was set ${way} by ${seconds(Math.abs(report.byMs))}`;
      return { kind: 'trouble', level: 'warning', text };
    }
    case 'scaled':
      return scaledNote(report);
    case 'problem':
      return { kind: 'trouble', level: 'error', text: report.message };
  }
}
