// The rows of the verdict table that add a note and never change the verdict.

import { EVIDENCE } from '../../stats/outage-evidence.ts';
import { formatCount, formatElapsed, formatPercent, plural } from '../../stats/units.ts';
import { limitText, VERDICT_LIMITS } from './limits.ts';
import {
  causeSuffix,
  lossOutcome,
  missingGroups,
  missingText,
  originText,
  returnedNodesText,
  startedText,
  toleratedShortGroups,
} from './load-reasons.ts';
import { describeGroups, faultRow, textRow, type VerdictRow } from './rule.ts';
import { interruptedGroups, interruptedText } from './target-reasons.ts';

export const NOTE_RULES: readonly VerdictRow[] = [
  {
    code: 'node-trouble',
    description: 'A node could not run a part of the scenario, crashed, or had errors that the other nodes did not have.',
    message: ({ nodeTroubles = [] }) => nodeTroubles.join('; '),
  },
  faultRow('fault-forced-kill', 'pass', 'A fault killed a service that did not shut down in time.'),
  faultRow('fault-ended-early', 'pass', 'A host healed a scheduled fault before its time was up.'),
  textRow('proxy-errors', 'pass', 'A fault proxy could not forward some connections.', ({ proxyErrors }) => proxyErrors ?? ''),
  textRow('meetings-left', 'pass', 'Some meetings were not torn down.', ({ meetingsLeft }) => meetingsLeft ?? ''),
  {
    code: 'one-node',
    description: 'The report was built from the data of single nodes, without a coordinator.',
    when: (facts) => facts.soleReporter !== undefined || facts.piecedFrom !== undefined,
    message: (facts) => `no report of the whole run was written; this one is built from ${originText(facts)}`,
  },
  faultRow('scouts-lost', 'pass', 'An enrolled host was absent, or a scout was lost or left before the end.'),
  faultRow('fault-search', 'pass', 'A fault search has a finding.'),
  faultRow(
    'fault-not-recovered',
    'pass',
    'The target had not fully recovered from a fault when the load ended, or the load ended too soon to tell.',
  ),
  faultRow('fault-refused', 'pass', 'A host refused a fault that was optional or that other hosts applied.'),
  faultRow('fault-missed', 'pass', 'A manual fault or a later round of a search hit nothing.'),
  faultRow('lost-on-purpose', 'pass', 'A fault removed a load node as planned.'),
  {
    code: 'interrupted',
    description: `A group had an outage of at least ${formatElapsed(EVIDENCE.outageMsMin)}, and recovered.`,
    when: (facts) => interruptedGroups(facts).length > 0,
    message: (facts) => `temporary outage: ${describeGroups(interruptedGroups(facts), interruptedText)}`,
  },
  textRow('default-threshold', 'pass', 'A k6 script with thresholds of its own did not meet a default threshold.', ({ target }) =>
    target.unenforced ? `only the thresholds of the k6 script decide, but ${target.unenforced}` : '',
  ),
  {
    code: 'not-judged',
    description: 'A stream or request had losses, but the run has too many of them to keep the seconds that a default threshold needs.',
    message: ({ target }) =>
      target.unjudged
        ? `the run has too many groups or request names to time every loss, so ${target.unjudged}; use fewer, or add a threshold on these`
        : '',
  },
  {
    code: 'loss-allowed',
    description: 'A group lost more streams than `lost_sessions` allows by default, but a threshold allows that.',
    message: ({ target }) => (target.allowedLosses === '' ? '' : `the thresholds allow this loss: ${target.allowedLosses}`),
  },
  {
    code: 'threshold-warning',
    description: 'A stop condition selected no samples in the whole run, or the scale of a limit had to be inferred from the data.',
    message: ({ thresholdWarnings = [] }) => thresholdWarnings.join('; '),
  },
  {
    code: 'stream-degraded',
    description: `Up to ${limitText(VERDICT_LIMITS.failedFractionMax)} of a group's streams of one name were lost, or less than ${limitText(VERDICT_LIMITS.deliveredRatioMin)} of their time was delivered.`,
    message: (facts) => {
      const [streams, absence] = [facts.target.degradedStreams, returnedNodesText(facts)];
      return streams === '' || absence === '' ? streams : `${streams}; the cause may lie with the generator, because ${absence}`;
    },
  },
  {
    code: 'no-thresholds',
    description: 'The run completed without thresholds or a steady state.',
    when: (facts) => facts.thresholds.length === 0 && facts.hasSteady !== true && facts.end === 'completed',
    message: () => 'no thresholds defined, so performance was not evaluated',
  },
  {
    code: 'ordered',
    description: 'The operator scaled or paused the load.',
    when: (facts) => facts.orders !== '',
    message: (facts) => `the operator changed the planned load: ${facts.orders}`,
  },
  {
    code: 'remarks',
    description: 'An endpoint type or the summary found something that may affect how the results are read.',
    when: (facts) => facts.remarks.length + facts.target.remarks.length > 0,
    message: (facts) => [...facts.remarks, ...facts.target.remarks].join('; '),
  },
  {
    code: 'some-load-missing',
    description: `Up to ${limitText(VERDICT_LIMITS.missingLoadFractionMax)} of a group's planned load did not run, beyond what the loss policy tolerates.`,
    when: (facts) => missingGroups(facts, false).length > 0,
    message: (facts) => missingText(facts, false),
  },
  {
    code: 'some-load-short',
    description: `More than ${limitText(VERDICT_LIMITS.shortfallFractionMax)} of a group's sessions never started, but the loss policy tolerates that.`,
    when: (facts) => facts.end === 'completed' && toleratedShortGroups(facts).length > 0,
    message: (facts) => `only ${startedText(toleratedShortGroups(facts))} were started, which the loss policy tolerates`,
  },
  {
    code: 'nodes-lost',
    description: 'Nodes were lost, and the run continued.',
    when: (facts) => facts.nodesLost > 0 && facts.end !== 'node-lost',
    message: (facts) =>
      `${formatCount(facts.nodesLost)} of ${plural(facts.nodesLoad, 'node')} ${facts.nodesLost === 1 ? 'was' : 'were'} lost${lossOutcome(facts)}`,
  },
  textRow('node-returned', 'pass', 'A node stopped responding and was declared lost, and then came back.', returnedNodesText),
  {
    code: 'restart-work',
    description: 'A handover or crash may have delayed, repeated, skipped or cut off iterations or sessions.',
    message: ({ restartWork }) => restartWork ?? '',
  },
  {
    code: 'seconds-lost',
    description: 'The last measurements of lost nodes or workers are missing.',
    when: (facts) => facts.lostSeconds === null || facts.lostSeconds > 0,
    message: (facts) =>
      facts.lostSeconds === null
        ? 'an unknown number of seconds of measurements from lost nodes and workers is missing'
        : `at most ${plural(facts.lostSeconds, 'second')} of measurements from lost nodes and workers ${facts.lostSeconds === 1 ? 'is' : 'are'} missing`,
  },
  {
    code: 'briefly-late',
    description: `The generator was late in more than ${limitText(VERDICT_LIMITS.taintedFractionMax)} of the seconds with load, but the run had all its load and data, and either passes or has a failure that lateness cannot explain: latencies or timeouts that exclude generator delay, or the error statuses of its other seconds. No node was late in more than ${limitText(VERDICT_LIMITS.lateFractionMax)} of its seconds or for more than ${formatElapsed(VERDICT_LIMITS.latePeriodMsMax)} in a row, and none lost more than ${limitText(VERDICT_LIMITS.missingLoadFractionMax)} of its time. \`--strict-taint\` makes such a run tainted.`,
    when: (facts) => facts.taintedShare > VERDICT_LIMITS.taintedFractionMax && facts.isBrieflyLate === true,
    message: (facts) =>
      `${facts.isFailureCertain === true ? 'the failure is certain, although' : 'the run passes although'} the generator was briefly late in ${formatPercent(facts.taintedShare)} of the seconds with load${causeSuffix(facts.taintCause)}`,
  },
  {
    code: 'some-tainted',
    description: `The generator fell behind in up to ${limitText(VERDICT_LIMITS.taintedFractionMax)} of the seconds with load.`,
    when: (facts) => facts.taintedShare > 0 && facts.taintedShare <= VERDICT_LIMITS.taintedFractionMax,
    message: (facts) => `${formatPercent(facts.taintedShare)} of the seconds with load are tainted${causeSuffix(facts.taintCause)}`,
  },
];
