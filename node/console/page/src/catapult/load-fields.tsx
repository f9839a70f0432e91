// Form fields that override the total load of any scenario without editing its text. Groups keep their proportions and
// load shapes. An empty field keeps the scenario's value. Another field labels the run with tags.

import { useRef } from 'preact/hooks';
import type { PlanView } from '../../../protocol.ts';
import { InputField } from '../components/fields.tsx';
import { emptyLoadForm, type LoadForm, parseLoadForm, parseTags, toPlannedLoadForm } from './load-form.ts';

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
        <InputField
          key={name}
          label={title}
          inputMode={name === 'length' ? 'text' : 'decimal'}
          value={load[name] ?? plannedValues.current[name] ?? ''}
          aria-invalid={invalidFields.includes(name)}
          onValue={(value) => onLoad({ ...load, [name]: value })}
          onBlur={({ currentTarget: { value } }) => value.trim() === '' && onLoad({ ...load, [name]: null })}
        >
          {invalidFields.includes(name) && <span class="bad">{hint}</span>}
        </InputField>
      ))}
      {plannedValues.current.meetings !== null && load.endpoints !== null && (
        <p class="dim">Virtual users changes the size of the meetings. To keep their size, clear that field and set Meetings.</p>
      )}
    </form>
  );
}

/** The list of runs can be searched by tags, such as the build. */
export function TagsField({ text, onText }: { text: string; onText: (text: string) => void }) {
  const isInvalid = parseTags(text) === null;
  return (
    <form class="values-form" onSubmit={(event) => event.preventDefault()}>
      <InputField
        class="wide-field"
        label="Tags"
        value={text}
        placeholder="build=1234, env=staging"
        aria-invalid={isInvalid}
        onValue={onText}
      >
        {isInvalid && <span class="bad">Enter NAME=VALUE, and separate tags with commas</span>}
      </InputField>
    </form>
  );
}
