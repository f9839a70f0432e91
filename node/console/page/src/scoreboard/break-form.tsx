// The dialog that injects an ad hoc fault. It takes the arguments of `quilt-swarm break` and shows the command line as
// the user types. The server validates the input, which is kept if it is rejected.

import { useState } from 'preact/hooks';
import { shellJoin } from '../../../../base/shell-quote.ts';
import { type BreakRequest, breakArgv } from '../../../../plan/fault-format.ts';
import type { FaultTypeRow } from '../../../protocol.ts';
import { ErrorNotice } from '../components/components.tsx';
import { ConfirmDialog } from '../components/confirm-dialog.tsx';
import { InputField, optionsOf, SelectField } from '../components/fields.tsx';
import { api } from '../state/api.ts';
import { useLoaded } from '../state/loaded.ts';

const INITIAL_VALUES = { type: '', options: '', for: '30s', where: '', pick: '' };
type FormValues = typeof INITIAL_VALUES;

const nonEmpty = (text: string): string | undefined => text.trim() || undefined;

/** Returns null if the labels are malformed, because ignoring them would affect unintended hosts. */
function toRequest(values: FormValues, { type, isMoment, isPlaced }: FaultTypeRow): BreakRequest | null {
  const request = { fault: type, options: nonEmpty(values.options), for: isMoment ? undefined : nonEmpty(values.for) };
  if (isPlaced) return request;
  const pairs = nonEmpty(values.where)
    ?.split(',')
    .map((pair) => pair.split('=').map(nonEmpty));
  if (pairs?.some((pair) => pair.length !== 2 || pair.includes(undefined))) return null;
  return { ...request, where: pairs && Object.fromEntries(pairs), pick: nonEmpty(values.pick) };
}

export function BreakButton({ isEnabled, onBreak }: { isEnabled: boolean; onBreak: (request: BreakRequest) => void }) {
  const [isOpen, setOpen] = useState(false);
  const [values, setValues] = useState(INITIAL_VALUES);
  return (
    <>
      <button type="button" class="danger" disabled={!isEnabled} title="quilt-swarm break" onClick={() => setOpen(true)}>
        Break…
      </button>
      {isOpen && <BreakForm values={values} onValues={setValues} onBreak={onBreak} onClose={() => setOpen(false)} />}
    </>
  );
}

interface BreakFormProps {
  readonly values: FormValues;
  readonly onValues: (values: FormValues) => void;
  readonly onBreak: (request: BreakRequest) => void;
  readonly onClose: () => void;
}

function BreakForm({ values, onValues, onBreak, onClose }: BreakFormProps) {
  const { value: loadedTypes, error } = useLoaded('fault-types', api.faultTypes);
  const types = loadedTypes ?? [];
  const typeOf = (name: string) => types.find(({ type }) => type === name);
  const setType = (type: string): void => onValues({ ...values, type, options: typeOf(type)?.example ?? '' });
  const selectedType = typeOf(values.type);
  const request = selectedType === undefined ? null : toRequest(values, selectedType);
  const field = (name: keyof FormValues, title: string, placeholder = '') => (
    <InputField label={title} placeholder={placeholder} value={values[name]} onValue={(value) => onValues({ ...values, [name]: value })} />
  );
  const options = (needsScout: boolean) => optionsOf(types.filter((row) => row.needsScout === needsScout).map(({ type }) => type));
  return (
    <ConfirmDialog
      title="Inject a fault now?"
      confirmLabel="Inject"
      cancelLabel="Cancel"
      tone="danger solid"
      command={request && shellJoin(...breakArgv(request))}
      canConfirm={request !== null}
      onConfirm={() => request && onBreak(request)}
      onClose={onClose}
    >
      <div class="values-form break-form">
        <SelectField class="wide-field" label="Fault type" value={values.type} onValue={setType}>
          <option value="">select a type</option>
          <optgroup label="Virtual users and the swarm">{options(false)}</optgroup>
          <optgroup label="Hosts with a scout">{options(true)}</optgroup>
        </SelectField>
        {selectedType !== undefined && (
          <>
            <span class="wide-field">{selectedType.summary}</span>
            <div class="wide-field">{field('options', 'Options, as in a scenario')}</div>
            {!selectedType.isMoment && field('for', 'Duration')}
            {!selectedType.isPlaced && field('where', 'Host labels', 'e.g. role=media')}
            {!selectedType.isPlaced && field('pick', 'Number of hosts', 'one, all, 2, 50%')}
          </>
        )}
      </div>
      {selectedType !== undefined && request === null && <p class="bad">Write labels as role=media, zone=b</p>}
      <ErrorNotice error={error} />
      <p class="dim">
        The steady state is not checked first.{' '}
        {selectedType?.isMoment ? 'This fault is instantaneous and cannot be undone.' : 'The fault heals automatically after its duration.'}
      </p>
    </ConfirmDialog>
  );
}
