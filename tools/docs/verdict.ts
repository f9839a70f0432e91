// Renders the rules of the verdict and the causes of a tainted run.

import { EXIT } from '../../node/base/errors.ts';
import { VERDICT_TABLE } from '../../node/results/judge/rules.ts';
import { TAINT_CAUSES } from '../../node/results/schemas/taint-causes.ts';
import { code, escapeText, type Page, sentence, table } from './markdown.ts';

const TAINTED_WINDOWS = [
  ['Lateness', "Endpoints started more than 250 ms late (p99), or a worker's event loop stalled for more than 250 ms."],
  ['CPU', "A worker used more than 95% of a core, or a container's limit throttled the node in more than 25% of the scheduler's periods."],
  ['Media', 'More than 5% of the media packets were sent over 20 ms late, or media could not be sent.'],
  ['Network', 'Packets were dropped at a local socket, EC2 queued or dropped more than a few, or the node ran out of sockets.'],
];

export function verdictPage(): Page {
  const { rules = [], notes = [] } = Object.groupBy(VERDICT_TABLE, ({ level }) => (level === 'note' ? 'notes' : 'rules'));
  const ruleRows = rules.map((rule) => [code(rule.code), rule.level, String(EXIT[rule.exit]), escapeText(rule.description)]);
  const noteRows = notes.map((note) => [code(note.code), escapeText(note.description)]);
  const causeRows = Object.entries(TAINT_CAUSES).map(([cause, { detection, advice }]) => [
    code(cause),
    escapeText(detection),
    sentence(advice),
  ]);
  const blocks = [
    `The first rule that applies decides the verdict and the [exit code](exit-codes.md). A run to which none applies passes. In
    \`summary.json\`, \`verdict.reasons\` has the code of every rule and note that applies.`,
    '## Rules',
    table(['Code', 'Verdict', 'Exit code', 'Condition'], ruleRows),
    '## Notes',
    'Notes do not change the verdict.',
    table(['Code', 'Condition'], noteRows),
    '## Tainted windows',
    'A window is one second of one node. It is tainted if the generator, and not the target, affected its measurements.',
    table(['Subject', 'Condition'], TAINTED_WINDOWS),
    '## Causes of a tainted run',
    'The `cause` of a reason is the explanation that the nodes measured most often.',
    table(['Cause', 'How it is detected', 'What to do'], causeRows),
  ];
  return { path: 'verdict.md', title: 'Verdict rules', summary: 'When a run fails or is tainted, in order of precedence.', blocks };
}
