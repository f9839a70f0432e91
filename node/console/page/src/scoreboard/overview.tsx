// The top of the Scoreboard: phase, clock, key metrics, and the planned, assigned and active load of each group.

import { liveKeyMetrics } from '../../../../results/measure/sections/key-metrics.ts';
import type { DashboardView } from '../../../../results/schemas/summary-types.ts';
import type { LiveState } from '../../../protocol.ts';
import { Bar, Card, Chip, type Tone, UntrustedText } from '../components/components.tsx';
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

function Stat({ name, value, detail, tone }: { name: string; value: string; detail?: string; tone?: Tone | undefined }) {
  return (
    <div class="figure">
      <dt>{name}</dt>
      <dd class={tone ?? ''}>
        {value}
        {detail !== undefined && <small> {detail}</small>}
      </dd>
    </div>
  );
}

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
          <Stat
            name="Virtual users"
            value={displayCount(board.endpointsActive)}
            detail={plannedUsersText(board.endpointsActive, board.endpointsPlanned)}
            tone={isBelowPlan ? 'warn' : undefined}
          />
          <Stat
            name="Nodes"
            value={displayCount(board.nodesLive)}
            detail={`of ${displayCount(board.nodesExpected)}`}
            tone={board.nodesLive < board.nodesExpected && !isOver ? 'warn' : undefined}
          />
          <Stat name="Errors" value={displayCount(errors)} detail="per second" tone={errors > 0 ? 'bad' : undefined} />
          {/* A single machine has no other node to take over, and creates no cloud instances. */}
          {!isOneMachine && <Stat name="Coordinator" value={displayText(coordinator ?? '–')} detail={`term ${term}${votersText(board)}`} />}
          {(!isOneMachine || board.spending !== null) && (
            <Stat name="Cost so far" value={displayUsd(board.spending?.usd)} {...costOf(board.spending)} />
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
                    label={planned === 0 ? `${active} active` : `${active} active, ${planned} planned, peak ${peak}`}
                  />
                </td>
                <td class="number">{displayCount(planned === 0 && active > 0 ? null : planned)}</td>
                <td class="number">{displayCount(assignedCountOf(group))}</td>
                <td class="number">{displayCount(active)}</td>
                <td class="number">{ratePerS === null ? '–' : `${displayCount(ratePerS)}/s`}</td>
                <td class="number">{displayMs(p95Ms)}</td>
                <td class={`number ${errorsPerS > 0 ? 'bad' : ''}`}>{displayCount(errorsPerS)}/s</td>
              </tr>
            ))}
          </tbody>
        </table>
      </div>
    </Card>
  );
}
