// The top of the Scoreboard: phase, clock, key metrics, and the planned, assigned and active load of each group.

import type { DashboardView } from '../../../../results/schemas/summary-types.ts';
import { liveKeyMetrics } from '../../../../results/summary/key-metrics.ts';
import type { LiveState } from '../../../protocol.ts';
import { Bar, Card, Chip, type Tone, UntrustedText } from '../components/components.tsx';
import { KeyMetrics, Target } from '../report/key-metrics.tsx';
import { loadKey } from '../state/history.ts';
import { history } from '../state/model.ts';
import { displayText, formatClock, formatCount, formatMs, formatUsd } from '../state/text.ts';
import { ALL_GROUPS_CHOICE, selectedFactor } from './scaling.ts';

const phaseTone: Readonly<Record<DashboardView['phase'], Tone>> = {
  forming: 'calm',
  claiming: 'calm',
  running: 'accent',
  draining: 'warn',
  sealed: 'good',
};

function Stat({ name, value, of, tone }: { name: string; value: string; of?: string; tone?: Tone | undefined }) {
  return (
    <div class="figure">
      <dt>{name}</dt>
      <dd class={tone ?? ''}>
        {value}
        {of !== undefined && <small> {of}</small>}
      </dd>
    </div>
  );
}

export function Overview({ live, isOver }: { live: LiveState; isOver: boolean }) {
  const { board, term, coordinator, factors, isOneMachine } = live;
  const errors = board.groups.reduce((sum, { errorsPerS }) => sum + errorsPerS, 0);
  const isShort = board.phase === 'running' && board.endpointsActive < board.endpointsPlanned * 0.95;
  // The planned duration counts from the start of the load.
  const hasBegun = live.sinceT0Ms !== null;
  const progress = board.totalMs === null || board.totalMs === 0 ? 0 : board.elapsedMs / board.totalMs;
  return (
    <section class="card overview" aria-labelledby="now-title">
      <h2 class="hidden" id="now-title">
        Current run
      </h2>
      <div class="clock">
        <div class="clock-head">
          <Chip tone={isOver ? 'good' : phaseTone[board.phase]}>{isOver ? 'over' : board.phase}</Chip>
          {scaled(factors).map((text) => (
            <Chip key={text} tone="warn">
              {text}
            </Chip>
          ))}
        </div>
        <p class="time" role="timer">
          {formatClock(live.sinceT0Ms ?? board.elapsedMs)}
          <small>{hasBegun ? ` / ${formatClock(board.totalMs)}` : ' since startup'}</small>
        </p>
        {hasBegun && <Bar share={progress} label={`${Math.round(progress * 100)} % of the planned time`} />}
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
        <Target addresses={board.targets} />
        <KeyMetrics metrics={liveKeyMetrics(board)} />
        <dl class="figures secondary">
          <Stat
            name="Virtual users"
            value={formatCount(board.endpointsActive)}
            of={`of ${formatCount(board.endpointsPlanned)} planned`}
            tone={isShort ? 'warn' : undefined}
          />
          <Stat
            name="Nodes"
            value={formatCount(board.nodesLive)}
            of={`of ${formatCount(board.nodesExpected)}`}
            tone={board.nodesLive < board.nodesExpected && !isOver ? 'warn' : undefined}
          />
          <Stat name="Errors" value={formatCount(errors)} of="per second" tone={errors > 0 ? 'bad' : undefined} />
          {/* A single machine has no other node to take over, and creates no cloud instances. */}
          {!isOneMachine && <Stat name="Coordinator" value={displayText(coordinator ?? '–')} of={`term ${term}${votersText(board)}`} />}
          {(!isOneMachine || board.spending !== null) && (
            <Stat name="Cost so far" value={formatUsd(board.spending?.usd)} {...costOf(board.spending)} />
          )}
        </dl>
      </div>
    </section>
  );
}

const votersText = ({ voters }: DashboardView): string =>
  voters === undefined ? '' : ` · ${voters.filter(({ isLive }) => isLive).length} of ${voters.length} voters`;

const SCALED_SHOWN = 4;

/** Returns the active scale factors, overall or by group. The dashboard's note has only the latest one. */
function scaled(factors: LiveState['factors']): string[] {
  const all = selectedFactor(factors, ALL_GROUPS_CHOICE);
  if (all !== null) return all === 1 ? [] : [`load ×${formatCount(all)}`];
  return factors
    .filter(({ factor }) => factor !== 1)
    .slice(0, SCALED_SHOWN)
    .map(({ group, factor }) => `${displayText(group)} ×${formatCount(factor)}`);
}

function costOf(spending: DashboardView['spending']): { of: string; tone?: Tone } {
  if (spending === null) return { of: 'no prices known' };
  const { usd, usdPerHour, limitUsd, usdAtEnd } = spending;
  // Projected at the current hourly cost until all instances have shut down.
  const end = usdAtEnd === undefined ? [] : [`${formatUsd(usdAtEnd)} at the end`];
  const limit = limitUsd === null ? [] : [`limit ${formatUsd(limitUsd)}`];
  const of = [...end, `${formatUsd(usdPerHour)}/h`, ...limit].join(' · ');
  if (limitUsd === null || Math.max(usd, usdAtEnd ?? 0) <= limitUsd * 0.8) return { of };
  return { of, tone: usd >= limitUsd ? 'bad' : 'warn' };
}

export function Alerts({ board }: { board: DashboardView }) {
  if (board.troubles.length === 0) return null;
  return (
    <ul class="troubles" aria-label="Current problems">
      {board.troubles.map(({ level, text }) => (
        <li key={text} class={level === 'error' ? 'bad' : 'warn'}>
          <UntrustedText text={text} max={240} />
        </li>
      ))}
    </ul>
  );
}

const NEWEST = 5;

/** Returns the maximum of the latest points, because the last one may still lack the windows of some nodes. Null if there are no points. */
function ownedNow(group: string): number | null {
  const column = history.column(loadKey(group, 'owned'));
  const newest = [...(column?.subarray(Math.max(0, history.length - NEWEST), history.length) ?? [])].filter(
    (count) => !Number.isNaN(count),
  );
  return newest.length === 0 ? null : Math.max(...newest);
}

export function GroupTable({ board }: { board: DashboardView }) {
  return (
    <Card title="Groups" class="groups">
      <div class="scroll">
        <table aria-label="Groups">
          <thead>
            <tr>
              <th scope="col">Group</th>
              <th scope="col" class="wide">
                Active of peak
              </th>
              <th scope="col" class="number">
                Planned
              </th>
              <th scope="col" class="number">
                Assigned
              </th>
              <th scope="col" class="number">
                Active
              </th>
              <th scope="col" class="number">
                Rate
              </th>
              <th scope="col" class="number">
                p95
              </th>
              <th scope="col" class="number">
                Errors
              </th>
            </tr>
          </thead>
          <tbody>
            {board.groups.map(({ group, type, active, planned, peak, ratePerS, p95Ms, errorsPerS }) => (
              <tr key={group}>
                <th scope="row">
                  <UntrustedText text={group} max={32} /> <span class="dim">{displayText(type)}</span>
                </th>
                <td class="wide">
                  <Bar
                    share={active / Math.max(1, peak)}
                    mark={planned / Math.max(1, peak)}
                    tone={active < planned * 0.95 ? 'warn' : 'accent'}
                    label={`${active} active, ${planned} planned, peak ${peak}`}
                  />
                </td>
                <td class="number">{formatCount(planned)}</td>
                <td class="number">{formatCount(ownedNow(group))}</td>
                <td class="number">{formatCount(active)}</td>
                <td class="number">{ratePerS === null ? '–' : `${formatCount(ratePerS)}/s`}</td>
                <td class="number">{formatMs(p95Ms)}</td>
                <td class={`number ${errorsPerS > 0 ? 'bad' : ''}`}>{formatCount(errorsPerS)}/s</td>
              </tr>
            ))}
          </tbody>
        </table>
      </div>
    </Card>
  );
}
