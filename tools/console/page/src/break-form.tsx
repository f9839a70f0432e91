// The dialog that injects an ad hoc fault. It takes the arguments of `quilt-swarm break` and shows the command line as
// the user types. The server validates the input, which is kept if it is rejected.

import { useEffect, useState } from 'preact/hooks';
import { words } from '../../../../node/base/shell-words.ts';
import { type BreakWish, breakWords } from '../../../../node/plan/fault-words.ts';
import type { FaultTypeRow } from '../../protocol.ts';
import { api } from './api.ts';
import { Ask } from './ask.tsx';
import { Trouble } from './parts.tsx';

const FIRST = { type: '', options: '', for: '30s', where: '', pick: '' };
type Typed = typeof FIRST;

const given = (text: string): string | undefined => text.trim() || undefined;

/** Returns null if the labels are malformed, because ignoring them would affect unintended hosts. */
function wishOf(typed: Typed, { type, isMoment, isPlaced }: FaultTypeRow): BreakWish | null {
  const what = { fault: type, options: given(typed.options), for: isMoment ? undefined : given(typed.for) };
  if (isPlaced) return what;
  const pairs = given(typed.where)
    ?.split(',')
    .map((pair) => pair.split('=').map(given));
  if (pairs?.some((pair) => pair.length !== 2 || pair.includes(undefined))) return null;
  return { ...what, where: pairs && Object.fromEntries(pairs), pick: given(typed.pick) };
}

export function BreakButton({ isPossible, onBreak }: { isPossible: boolean; onBreak: (wish: BreakWish) => void }) {
  const [isAsked, setAsked] = useState(false);
  const [typed, setTyped] = useState(FIRST);
  return (
    <>
      <button type="button" class="danger" disabled={!isPossible} title="quilt-swarm break" onClick={() => setAsked(true)}>
        Break…
      </button>
      {isAsked && <BreakForm typed={typed} onTyped={setTyped} onBreak={onBreak} onClose={() => setAsked(false)} />}
    </>
  );
}

interface BreakFormInit {
  readonly typed: Typed;
  readonly onTyped: (typed: Typed) => void;
  readonly onBreak: (wish: BreakWish) => void;
  readonly onClose: () => void;
}

function BreakForm({ typed, onTyped, onBreak, onClose }: BreakFormInit) {
  const [types, setTypes] = useState<readonly FaultTypeRow[]>([]);
  const [error, setError] = useState<unknown>(null);
  useEffect(() => void api.faultTypes().then(setTypes, setError), []);
  const typeOf = (name: string) => types.find(({ type }) => type === name);
  const chosen = typeOf(typed.type);
  const wish = chosen === undefined ? null : wishOf(typed, chosen);
  const field = (name: keyof Typed, title: string, placeholder = '') => (
    <label>
      {title}
      <input
        type="text"
        autocomplete="off"
        spellcheck={false}
        placeholder={placeholder}
        value={typed[name]}
        onInput={(event) => onTyped({ ...typed, [name]: event.currentTarget.value })}
      />
    </label>
  );
  const options = (needsScout: boolean) =>
    types
      .filter((each) => each.needsScout === needsScout)
      .map(({ type }) => (
        <option key={type} value={type}>
          {type}
        </option>
      ));
  return (
    <Ask
      title="Inject a fault now?"
      yes="Inject"
      no="Cancel"
      tone="danger solid"
      command={wish && words(...breakWords(wish))}
      isPossible={wish !== null}
      onYes={() => wish && onBreak(wish)}
      onClose={onClose}
    >
      <div class="values-form break-form">
        <label class="wide-field">
          Fault type
          <select
            value={typed.type}
            onChange={({ currentTarget: { value } }) => onTyped({ ...typed, type: value, options: typeOf(value)?.example ?? '' })}
          >
            <option value="">select a type</option>
            <optgroup label="Endpoints and the swarm">{options(false)}</optgroup>
            <optgroup label="Hosts with a scout">{options(true)}</optgroup>
          </select>
        </label>
        {chosen !== undefined && (
          <>
            <span class="wide-field">{chosen.summary}</span>
            <div class="wide-field">{field('options', 'Options, as in a scenario')}</div>
            {!chosen.isMoment && field('for', 'Duration')}
            {!chosen.isPlaced && field('where', 'Host labels', 'e.g. role=media')}
            {!chosen.isPlaced && field('pick', 'Number of hosts', 'one, all, 2, 50%')}
          </>
        )}
      </div>
      {chosen !== undefined && wish === null && <p class="bad">Write labels as role=media, zone=b</p>}
      {error !== null && <Trouble error={error} />}
      <p class="dim">
        The steady state is not checked first.{' '}
        {chosen?.isMoment ? 'This fault is instantaneous and cannot be undone.' : 'The fault heals automatically after its duration.'}
      </p>
    </Ask>
  );
}
