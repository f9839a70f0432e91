// The live fault table: past, active and pending faults, with the state of each host. Operators can inject a scenario
// fault after a confirmation, and heal without one. Faults that could not be healed come first, with their cleanup
// commands.

import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import { formatDuration } from '../../../../base/duration.ts';
import { shellJoin } from '../../../../base/shell-quote.ts';
import { mayBeBroken } from '../../../../core/fault-injection.ts';
import type { FaultRow, LiveState } from '../../../protocol.ts';
import { Card, Chip, CommandLine, ErrorNotice, type Tone, UntrustedText } from '../components/components.tsx';
import { ConfirmDialog } from '../components/confirm-dialog.tsx';
import { displayOffset, displayText, NONE } from '../state/text.ts';
import { useRunCommands } from './run-controls.tsx';

const STATES: Readonly<Record<FaultRow['state'], readonly [word: string, tone: Tone]>> = {
  waiting: ['pending', 'calm'],
  skipped: ['skipped', 'warn'],
  cued: ['starting', 'accent'],
  applied: ['active', 'bad'],
  done: ['done', 'calm'],
  healed: ['healed', 'good'],
  refused: ['refused', 'warn'],
  stuck: ['not healed', 'bad'],
  unconfirmed: ['unconfirmed', 'warn'],
};

const isActive = ({ hosts }: FaultRow): boolean => hosts.some(({ state }) => state === 'cued' || state === 'applied');
const describeFault = ({ text, forMs }: FaultRow): string => (forMs === 0 ? text : `${text}, for ${formatDuration(forMs)}`);

export function LiveFaults({ live, runId, canSteer }: { live: LiveState; runId: string; canSteer: boolean }) {
  const { faults = [], board } = live;
  const { commandLines, error, isBusy, send } = useRunCommands(runId);
  const [confirming, setConfirming] = useState<FaultRow | null>(null);
  if (faults.length === 0) return null;
  const actionOf = (fault: FaultRow) => {
    const { name } = fault;
    if (isActive(fault))
      return (
        <button type="button" aria-label={`Heal ${displayText(name)}`} onClick={() => send([{ order: 'heal', fault: name }])}>
          Heal
        </button>
      );
    if (fault.isByHand || (fault.round ?? 1) > 1) return null;
    return (
      <button
        type="button"
        aria-label={`Break ${displayText(name)}`}
        disabled={isBusy || board.phase !== 'running'}
        onClick={() => setConfirming(fault)}
      >
        Break…
      </button>
    );
  };
  const healAll = (
    <button type="button" class={faults.some(isActive) ? 'primary' : ''} title="quilt-swarm heal" onClick={() => send([{ order: 'heal' }])}>
      Heal all
    </button>
  );
  return (
    <Card title="Faults" id="live-faults" class="faults" aside={canSteer && healAll}>
      <StuckFaults faults={faults} />
      <ul class="fault-schedule" aria-label="Fault schedule">
        {faults.map((fault) => (
          <Row key={fault.id} fault={fault}>
            {canSteer && actionOf(fault)}
          </Row>
        ))}
      </ul>
      <div aria-live="polite">
        {commandLines.map((command) => (
          <CommandLine key={command} command={command} />
        ))}
      </div>
      <ErrorNotice error={error} />
      {confirming !== null && (
        <ConfirmDialog
          title={`Inject ${displayText(confirming.name, 64)} now?`}
          confirmLabel="Inject"
          cancelLabel="Cancel"
          tone="danger solid"
          command={shellJoin('quilt-swarm', 'break', confirming.name)}
          onConfirm={() => send([{ order: 'break', fault: confirming.name }])}
          onClose={() => setConfirming(null)}
        >
          <p>
            <UntrustedText text={`${describeFault(confirming)}, on ${confirming.where}.`} />
          </p>
          <p class="dim">The steady state is not checked first, and the fault schedule is unchanged.</p>
        </ConfirmDialog>
      )}
    </Card>
  );
}

function StuckFaults({ faults }: { faults: readonly FaultRow[] }) {
  return faults.flatMap(({ id, name, hosts }) =>
    hosts.filter(mayBeBroken).map((host) => (
      <div class="notice bad stuck" key={`${id} ${host.name}`}>
        <UntrustedText text={`${name} on ${host.name}: ${host.text}`} max={400} />
        {host.commands.length > 0 && <span>On that host, as {host.state === 'stuck' ? 'root' : "the scout's user"}:</span>}
        {host.commands.map((command) => (
          <CommandLine key={command} command={command} />
        ))}
      </div>
    )),
  );
}

function Row({ fault, children }: { fault: FaultRow; children: ComponentChildren }) {
  const { name, atMs, state, isByHand, round, when, where, hosts, hostsLeftOut, isSteady, why } = fault;
  const [label, tone] = STATES[state];
  const trigger = isByHand ? 'manual' : round === null ? when : `${when}, round ${round}`;
  // The state chip already covers hosts that have healed.
  const unhealed = hosts.filter((host) => host.state !== 'healed');
  const hostList =
    hosts.length === 0 ? where : `${hosts.map((host) => host.name).join(', ')}${hostsLeftOut > 0 ? ` and ${hostsLeftOut} more` : ''}`;
  return (
    <li>
      <time class="dim">{atMs === null ? NONE : displayOffset(atMs)}</time>
      <span>
        <Chip tone={tone}>{label}</Chip>
      </span>
      <div class="what">
        <span>
          <strong>
            <UntrustedText text={name} max={64} />
          </strong>{' '}
          <UntrustedText text={describeFault(fault)} />{' '}
          <span class="dim">
            <UntrustedText text={`· ${trigger}, on ${hostList}${isSteady === true ? ' · steady again' : ''}`} />
          </span>
        </span>
        {why !== '' && (
          <span class="warn">
            <UntrustedText text={isSteady === false ? `did not recover: ${why}` : why} />
          </span>
        )}
        {unhealed.map((host) => (
          <span key={host.name} class={host.state === 'refused' ? 'warn' : 'dim'}>
            <UntrustedText text={`${host.name}: ${host.text}`} />
          </span>
        ))}
      </div>
      {children}
    </li>
  );
}
