// Form fields that override the total load of any scenario without editing its text. Groups keep their proportions and
// load shapes. An empty field keeps the scenario's value.

import { useRef } from 'preact/hooks';
import type { PlanView } from '../../../protocol.ts';
import { emptyLoadForm, type LoadForm, parseLoadForm, toPlannedLoadForm } from './load-form.ts';

const fields: ReadonlyArray<readonly [keyof LoadForm, string, string]> = [
  ['meetings', 'Meetings', 'Enter a whole number from 1 to 1000000'],
  ['endpoints', 'Virtual users', 'Enter a whole number of at least 1'],
  ['rate', 'Arrivals per second', 'Enter a number above 0'],
  ['length', 'Duration', 'Enter a duration such as 30s, 10m or 2h, at most 7 days'],
];

interface LoadFieldsProps {
  readonly plan: PlanView | null;
  readonly load: LoadForm;
  readonly onLoad: (load: LoadForm) => void;
}

export function LoadFields({ plan, load, onLoad }: LoadFieldsProps) {
  const plannedValues = useRef<LoadForm>(emptyLoadForm);
  if (plan?.ok === true) plannedValues.current = toPlannedLoadForm(plan.total);
  const { invalidFields } = parseLoadForm(load);
  const rows = fields.filter(([name]) => plannedValues.current[name] !== null || load[name] !== null);
  if (rows.length === 0) return null;
  return (
    <form class="values-form load-form" aria-label="Total load" onSubmit={(event) => event.preventDefault()}>
      {rows.map(([name, title, hint]) => (
        <label key={name}>
          <span>{title}</span>
          <input
            type="text"
            inputMode={name === 'length' ? 'text' : 'decimal'}
            value={load[name] ?? plannedValues.current[name] ?? ''}
            autocomplete="off"
            spellcheck={false}
            aria-invalid={invalidFields.includes(name)}
            onInput={({ currentTarget: { value } }) => onLoad({ ...load, [name]: value })}
            onBlur={({ currentTarget: { value } }) => value.trim() === '' && onLoad({ ...load, [name]: null })}
          />
          {invalidFields.includes(name) && <span class="bad">{hint}</span>}
        </label>
      ))}
      {plannedValues.current.meetings !== null && load.endpoints !== null && (
        <p class="dim">Virtual users changes the size of the meetings. To keep their size, clear that field and set Meetings.</p>
      )}
    </form>
  );
}
