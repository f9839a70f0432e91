// The top of the Scoreboard: phase, clock, key metrics, and the planned, assigned and active load of each group.

import { liveKeyMetrics } from '../../../../results/measure/sections/key-metrics.ts';
import type { DashboardView } from '../../../../results/schemas/summary-types.ts';
import type { LiveState } from '../../../protocol.ts';
import { Bar, Card, Chip, Figure, type Tone, UntrustedText } from '../components/components.tsx';
import { type DataColumn, DataTable } from '../components/data-table.tsx';
import { ExampleLink } from '../components/examples.tsx';
import { KeyMetrics, TargetAddressList } from '../report/key-metrics.tsx';
import { loadKey } from '../state/history.ts';
import { history } from '../state/model.ts';
import { displayCount, displayMs, displayOffset, displayText, displayUsd, plannedUsersText } from '../state/text.ts';
import { ALL_GROUPS_CHOICE, selectedFactor } from './scaling.ts';

const phaseTone: Readonly<Record<DashboardView['phase'], Tone>> = {
  forming: 'calm',
  claiming: 'calm',
  running: 'accent',
  draining: 'warn',
  sealed: 'good',
};

export function Overview({ live, isOver }: { live: LiveState; isOver: boolean }) {
  const { board, term, coordinator, factors, isOneMachine } = live;
  const errors = board.groups.reduce((sum, { errorsPerS }) => sum + errorsPerS, 0);
  const isBelowPlan = board.phase === 'running' && board.endpointsActive < board.endpointsPlanned * 0.95;
  // The planned duration counts from the start of the load.
  const hasLoadStarted = live.sinceT0Ms !== null;
  const progress = board.totalMs === null || board.totalMs === 0 ? 0 : board.elapsedMs / board.totalMs;
  return (
    <section class="card overview" aria-labelledby="now-title">
      <h2 class="hidden" id="now-title">
        Current run
      </h2>
      <div class="clock">
        <div class="clock-head">
          <Chip tone={isOver ? 'good' : phaseTone[board.phase]}>{isOver ? 'over' : board.phase}</Chip>
          {scaleLabels(factors).map((text) => (
            <Chip key={text} tone="warn">
              {text}
            </Chip>
          ))}
        </div>
        <p class="time" role="timer">
          {displayOffset(live.sinceT0Ms ?? board.elapsedMs)}
          <small>{hasLoadStarted ? ` / ${displayOffset(board.totalMs)}` : ' since startup'}</small>
        </p>
        {hasLoadStarted && <Bar share={progress} label={`${Math.round(progress * 100)} % of the planned time`} />}
        <p class="dim scenario">
          <UntrustedText text={board.scenario} max={60} />
          {live.runId !== null && (
            <>
              {' · run '}
              <UntrustedText text={live.runId} max={24} />
            </>
          )}
        </p>
      </div>
      <div class="results">
        <TargetAddressList addresses={board.targets} />
        <KeyMetrics metrics={liveKeyMetrics(board)} />
        <dl class="figures secondary">
          <Figure
            name="Virtual users"
            value={displayCount(board.endpointsActive)}
            detail={plannedUsersText(board.endpointsActive, board.endpointsPlanned)}
            tone={isBelowPlan ? 'warn' : undefined}
          />
          <Figure
            name="Nodes"
            value={displayCount(board.nodesLive)}
            detail={`of ${displayCount(board.nodesExpected)}`}
            tone={board.nodesLive < board.nodesExpected && !isOver ? 'warn' : undefined}
          />
          <Figure name="Errors" value={displayCount(errors)} detail="per second" tone={errors > 0 ? 'bad' : undefined} />
          {/* A single machine has no other node to take over, and creates no cloud instances. */}
          {!isOneMachine && (
            <Figure name="Coordinator" value={displayText(coordinator ?? '–')} detail={`term ${term}${votersText(board)}`} />
          )}
          {(!isOneMachine || board.spending !== null) && (
            <Figure name="Cost so far" value={displayUsd(board.spending?.usd)} {...costOf(board.spending)} />
          )}
        </dl>
        {board.redundancyWarning !== undefined && !isOver && (
          <p class="notice warn" role="alert">
            Warning: <UntrustedText text={board.redundancyWarning} max={600} />
          </p>
        )}
      </div>
    </section>
  );
}

const votersText = ({ voters, redundancyWarning }: DashboardView): string =>
  voters === undefined || redundancyWarning !== undefined
    ? ''
    : ` · ${voters.filter(({ isLive }) => isLive).length} of ${voters.length} voters`;

const SCALED_SHOWN = 4;

/** Returns the active scale factors, overall or by group. The dashboard's note has only the latest one. */
function scaleLabels(factors: LiveState['factors']): string[] {
  const commonFactor = selectedFactor(factors, ALL_GROUPS_CHOICE);
  if (commonFactor !== null) return commonFactor === 1 ? [] : [`load ×${displayCount(commonFactor)}`];
  return factors
    .filter(({ factor }) => factor !== 1)
    .slice(0, SCALED_SHOWN)
    .map(({ group, factor }) => `${displayText(group)} ×${displayCount(factor)}`);
}

function costOf(spending: DashboardView['spending']): { detail: string; tone?: Tone } {
  if (spending === null) return { detail: 'no prices known' };
  const { usd, usdPerHour, limitUsd, usdAtEnd } = spending;
  // Projected at the current hourly cost until all instances have shut down.
  const end = usdAtEnd === undefined ? [] : [`${displayUsd(usdAtEnd)} at the end`];
  const limit = limitUsd === null ? [] : [`limit ${displayUsd(limitUsd)}`];
  const detail = [...end, `${displayUsd(usdPerHour)}/h`, ...limit].join(' · ');
  if (limitUsd === null || Math.max(usd, usdAtEnd ?? 0) <= limitUsd * 0.8) return { detail };
  return { detail, tone: usd >= limitUsd ? 'bad' : 'warn' };
}

export function Alerts({ board }: { board: DashboardView }) {
  if (board.troubles.length === 0) return null;
  return (
    <ul class="troubles" aria-label="Current problems">
      {board.troubles.map(({ level, text, side }) => (
        // The count in the text changes every second, which must not take the focus from the link.
        <li key={side ?? text} class={level === 'error' ? 'bad' : 'warn'}>
          <UntrustedText text={text} max={240} />
          {side !== undefined && (
            <>
              {' · '}
              <ExampleLink query={{ kind: 'error', side }}>Show an example</ExampleLink>
            </>
          )}
        </li>
      ))}
    </ul>
  );
}

const RECENT_POINTS = 5;

/** Returns the maximum of the latest points, because the last one may still lack the windows of some nodes. Null if there are no points. */
function assignedCountOf(group: string): number | null {
  const column = history.column(loadKey(group, 'owned'));
  const recent = [...(column?.subarray(Math.max(0, history.length - RECENT_POINTS), history.length) ?? [])].filter(
    (count) => !Number.isNaN(count),
  );
  return recent.length === 0 ? null : Math.max(...recent);
}

const GROUP_COLUMNS: readonly DataColumn<DashboardView['groups'][number]>[] = [
  {
    title: 'Group',
    cell: ({ group, type }) => (
      <>
        <UntrustedText text={group} max={32} /> <span class="dim">{displayText(type)}</span>
      </>
    ),
  },
  {
    title: 'Active of peak',
    class: 'wide',
    cell: ({ active, planned, peak }) => (
      <Bar
        share={active / Math.max(1, peak)}
        mark={planned / Math.max(1, peak)}
        tone={active < planned * 0.95 ? 'warn' : 'accent'}
        label={planned === 0 ? `${active} active` : `${active} active, ${planned} planned, peak ${peak}`}
      />
    ),
  },
  { title: 'Planned', class: 'number', cell: ({ planned, active }) => displayCount(planned === 0 && active > 0 ? null : planned) },
  { title: 'Assigned', class: 'number', cell: ({ group }) => displayCount(assignedCountOf(group)) },
  { title: 'Active', class: 'number', cell: ({ active }) => displayCount(active) },
  { title: 'Rate', class: 'number', cell: ({ ratePerS }) => (ratePerS === null ? '–' : `${displayCount(ratePerS)}/s`) },
  { title: 'p95', class: 'number', cell: ({ p95Ms }) => displayMs(p95Ms) },
  {
    title: 'Errors',
    class: 'number',
    cell: (row) => `${displayCount(row.errorsPerS)}/s`,
    tone: (row) => (row.errorsPerS > 0 ? 'bad' : ''),
  },
];

export function GroupTable({ board }: { board: DashboardView }) {
  return (
    <Card title="Groups" class="groups">
      <div class="scroll">
        <DataTable caption="Groups" columns={GROUP_COLUMNS} rows={board.groups} keyOf={({ group }) => group} />
      </div>
    </Card>
  );
}
