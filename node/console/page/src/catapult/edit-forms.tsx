// Forms that write a threshold or a spike into the scenario, so that neither needs knowledge of YAML. The editor shows the
// result and can undo it, and the plan validates it.

import type { ComponentChildren } from 'preact';
import { useRef, useState } from 'preact/hooks';
import { parseDuration } from '../../../../base/duration.ts';
import type { PlanView } from '../../../protocol.ts';
import { ErrorNotice } from '../components/components.tsx';
import { optionsOf, SelectField } from '../components/fields.tsx';
import { useAction } from '../state/loaded.ts';
import type { Editor } from './editor.ts';

type ValidPlan = Extract<PlanView, { ok: true }>;
type Edits = typeof import('./scenario-edits.ts');
/** Returns the new text of the scenario, or throws an error for the user. */
type Edit = (edits: Edits, text: string, field: (name: string) => string) => string;

const STATISTICS = {
  trend: ['p(95)', 'p(99)', 'p(90)', 'p(5)', 'med', 'avg', 'max'],
  rate: ['rate'],
  counter: ['count', 'rate'],
  gauge: ['max', 'min', 'avg'],
} as const;
const LIMIT_EXAMPLES = { trend: '500ms', rate: '1%', counter: '10', gauge: '10' } as const;

function EditForm(props: { action: string; editor: Editor; edit: Edit; children: ComponentChildren }) {
  const { action, editor, edit, children } = props;
  const { run, error } = useAction();
  const submit = async (fields: FormData): Promise<void> => {
    const edits = await import('./scenario-edits.ts');
    editor.edit((text) => edit(edits, text, (name) => String(fields.get(name)).trim()));
  };
  return (
    <>
      <form
        class="values-form"
        aria-label={action}
        autocomplete="off"
        onSubmit={(event) => {
          event.preventDefault();
          run(() => submit(new FormData(event.currentTarget)));
        }}
      >
        {children}
        <button type="submit">{action}</button>
      </form>
      <ErrorNotice error={error} />
    </>
  );
}

const editThreshold: Edit = ({ withThreshold }, text, field) =>
  withThreshold(text, field('metric'), field('statistic') + field('operator') + field('limit').replaceAll(' ', ''));

function ThresholdForm({ metrics, editor }: { metrics: NonNullable<ValidPlan['metrics']>; editor: Editor }) {
  const [chosen, setChosen] = useState('');
  const metric = metrics.find(({ name }) => name === chosen) ?? metrics.find(({ kind }) => kind === 'trend') ?? metrics[0];
  if (metric === undefined) return null;
  return (
    <EditForm action="Set threshold" editor={editor} edit={editThreshold}>
      <SelectField class="double" label="Metric" name="metric" value={metric.name} onValue={setChosen}>
        {optionsOf(metrics.map(({ name }) => name))}
      </SelectField>
      <label>
        <span>Statistic</span>
        <select name="statistic" key={metric.kind}>
          {optionsOf(STATISTICS[metric.kind])}
        </select>
      </label>
      <label>
        <span>Must be</span>
        <select name="operator">
          <option value="<">below</option>
          <option value=">">above</option>
        </select>
      </label>
      <label>
        <span>Limit</span>
        <input
          type="text"
          name="limit"
          required
          pattern="\s*\d*\.?\d+\s*[a-zA-Z%]*\s*"
          title="A number with an optional unit, such as 500ms or 1%"
          placeholder={LIMIT_EXAMPLES[metric.kind]}
        />
      </label>
    </EditForm>
  );
}

const editSpike: Edit = ({ withSpike }, text, field) => {
  const forMs = parseDuration(field('length'));
  if (forMs === null) throw new Error('Enter the length of the spike with a unit, such as 20s or 2m.');
  return withSpike(text, field('group'), Number(field('level')), forMs);
};

function SpikeForm({ plan: { groups, total }, editor }: { plan: ValidPlan; editor: Editor }) {
  const unit = total.rate === null ? 'users' : total.endpoints === null ? 'arrivals/s' : 'users or arrivals/s';
  return (
    <EditForm action="Add spike" editor={editor} edit={editSpike}>
      <label class="double">
        <span>Group</span>
        <select name="group">{optionsOf(groups.map(({ name }) => name))}</select>
      </label>
      <label>
        <span>Spike to ({unit})</span>
        <input type="number" name="level" required min={0} step="any" />
      </label>
      <label>
        <span>Spike length</span>
        <input type="text" name="length" required defaultValue="20s" />
      </label>
    </EditForm>
  );
}

/** `isScaled` means that the total load overrides the levels or times of the scenario. */
export function EditForms({ plan, editor, isScaled }: { plan: PlanView | null; editor: Editor | null; isScaled: boolean }) {
  const [isOpen, setOpen] = useState(false);
  // The forms stay while the plan is invalid, so that a wrong limit can be corrected in them.
  const validPlan = useRef<ValidPlan | null>(null);
  if (plan?.ok === true) validPlan.current = plan;
  if (validPlan.current === null || editor === null) return null;
  return (
    <details class="edit-forms" onToggle={(event) => setOpen(event.currentTarget.open)}>
      <summary>Add a threshold or a spike</summary>
      {isOpen && <ThresholdForm metrics={validPlan.current.metrics ?? []} editor={editor} />}
      {isOpen && <SpikeForm plan={validPlan.current} editor={editor} />}
      {isScaled && <p class="dim">The total load that you entered scales the whole shape, including a spike.</p>}
    </details>
  );
}
