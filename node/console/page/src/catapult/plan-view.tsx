// The plan preview: load curve, groups, nodes with shards and capacity, thresholds, targets and unplaceable load. For
// an invalid scenario, it lists the problems by line.

import { plural } from '../../../../stats/units.ts';
import type { InstancesPlan, PlanView, ProblemView } from '../../../protocol.ts';
import { Bar, Card, CommandLine, Figure, Folded, UntrustedText } from '../components/components.tsx';
import { type DataColumn, DataTable, useFirstRows } from '../components/data-table.tsx';
import { Grid } from '../components/grid.tsx';
import { SmallCurve } from '../components/load-curve.tsx';
import { displayCount, displayOffset, displayPercent, displayText } from '../state/text.ts';
import { CostTable } from './cost-table.tsx';

interface ProblemsProps {
  readonly problems: readonly ProblemView[];
  /** The equivalent command line. */
  readonly command: string;
  readonly onGoTo: (problem: ProblemView) => void;
}

export function ProblemList({ problems, command, onGoTo }: ProblemsProps) {
  return (
    <>
      <ul class="problems" aria-label="Scenario problems">
        {problems.map((problem) => {
          const { code, message, hint, line, column, key } = problem;
          return (
            <li key={`${code} ${line}:${column} ${key} ${message}`}>
              <button type="button" class="link" disabled={line === null} onClick={() => onGoTo(problem)}>
                {line === null ? 'file' : `line ${line}`}
              </button>{' '}
              <UntrustedText text={message} max={300} />
              {key !== null && (
                <>
                  {' '}
                  <code>{displayText(key)}</code>
                </>
              )}
              {hint !== null && (
                <p class="dim">
                  <UntrustedText text={hint} max={300} />
                </p>
              )}
            </li>
          );
        })}
      </ul>
      <CommandLine command={command} />
    </>
  );
}

type ValidPlan = Extract<PlanView, { ok: true }>;

export function PlanCard({ plan }: { plan: ValidPlan }) {
  const { durationMs, endpointCount, activeMax, meetingCount, groups, curve, nodes, unplaceable, machines } = plan;
  return (
    <Card title="Plan">
      {unplaceable.length > 0 && (
        <ul class="troubles" aria-label="Load that cannot be placed">
          {unplaceable.map((reason) => (
            <li key={reason} class="bad">
              <UntrustedText text={reason} max={300} />
            </li>
          ))}
        </ul>
      )}
      <dl class="figures small">
        <Figure name="Duration" value={displayOffset(durationMs)} />
        <Figure name="Users in total" value={displayCount(endpointCount)} />
        <Figure name="Peak concurrent users" value={displayCount(activeMax)} />
        {meetingCount > 0 && <Figure name="Meetings" value={displayCount(meetingCount)} />}
      </dl>
      <SmallCurve label="Planned endpoints" stepMs={curve.stepMs} main={curve.total} mainName="planned" />
      <h3>Groups</h3>
      <Grid
        caption="Groups"
        head={['Group', 'Type', 'Peak', 'Cores']}
        texts={2}
        rows={groups.map(({ name, type, peak, cores }) => [name, type, displayCount(peak), cores.toFixed(2)])}
      />
      {plan.setup !== undefined && <CodeList title="Setup" texts={plan.setup} max={300} />}
      {plan.teardown !== undefined && <CodeList title="Teardown" texts={plan.teardown} max={300} />}
      {plan.faults !== undefined && <CodeList title="Faults" texts={plan.faults} max={300} />}
      {plan.stopConditions !== undefined && <CodeList title="Stop conditions" texts={plan.stopConditions} max={300} />}
      {machines !== null && <LaunchCost machines={machines} />}
      <div class="columns plain">
        <CodeList title="Targets" texts={plan.targets} />
        <CodeList title="Thresholds" texts={plan.thresholds} />
      </div>
      {nodes.length > 0 && <Nodes nodes={nodes} isLocal={machines === null} />}
      <CommandLine command={plan.command} />
    </Card>
  );
}

/** The instances of a launch and their cost. Problems with them are shown next to the start button. */
function LaunchCost({ machines: { on, cost } }: { machines: InstancesPlan }) {
  return (
    <>
      <h3>Cost</h3>
      {cost === null ? <p class="dim">Select instances to see the cost.</p> : <CostTable cost={cost} />}
      {on.length > 0 && (
        <ul class="codes" aria-label="Instances">
          {on.map((argument) => (
            <li key={argument}>
              <code>--on {displayText(argument)}</code>
            </li>
          ))}
        </ul>
      )}
    </>
  );
}

const INITIAL_ROWS = 24;
/** Above this share of its cores, a node may distort its measurements. */
const UTILIZATION_HIGH = 0.8;

type PlannedNode = ValidPlan['nodes'][number];

const utilizationOf = ({ cores, capacityCores }: PlannedNode): number => cores / Math.max(1e-9, capacityCores);

function capacityBar(node: PlannedNode) {
  const utilization = utilizationOf(node);
  const tone = utilization > 1 ? 'bad' : utilization > UTILIZATION_HIGH ? 'warn' : 'accent';
  return <Bar share={utilization} tone={tone} label={`${node.cores.toFixed(2)} of ${node.capacityCores.toFixed(2)} cores`} />;
}

const NODE_COLUMNS: readonly DataColumn<PlannedNode>[] = [
  { title: 'Node', cell: ({ name }) => <UntrustedText text={name} max={32} /> },
  { title: 'Shards', class: 'number', cell: ({ shards }) => shards },
  { title: 'Peak', class: 'number', cell: ({ peak }) => displayCount(peak) },
  { title: 'Capacity', class: 'wide', cell: capacityBar },
  { title: 'Used', class: 'number', cell: (node) => displayPercent(utilizationOf(node)) },
];

/** Local nodes are folded while they have room. Instances are always shown, because the user pays for them. */
function Nodes({ nodes, isLocal }: Pick<ValidPlan, 'nodes'> & { isLocal: boolean }) {
  const [rows, showAllButton] = useFirstRows(nodes, INITIAL_ROWS);
  const hasRoom = nodes.every(({ cores, capacityCores }) => cores <= capacityCores * UTILIZATION_HIGH);
  return (
    <Folded label={isLocal && hasRoom ? `The load fits on ${plural(nodes.length, 'node')}` : null}>
      <h3>Nodes</h3>
      <div class="scroll">
        <DataTable caption="Nodes" columns={NODE_COLUMNS} rows={rows} />
      </div>
      {showAllButton}
    </Folded>
  );
}

function CodeList({ title, texts, max = 90 }: { title: string; texts: readonly string[]; max?: number }) {
  return (
    <div>
      <h3>{title}</h3>
      {texts.length === 0 ? (
        <p class="dim">none</p>
      ) : (
        <ul class="codes">
          {texts.map((text) => (
            <li key={text}>
              <code>
                <UntrustedText text={text} max={max} />
              </code>
            </li>
          ))}
        </ul>
      )}
    </div>
  );
}
