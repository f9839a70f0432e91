// The form that creates a scenario from a URL, a number of virtual users and a duration. A curl command can replace the
// URL. Errors appear at their field, which receives the focus.

import type { ComponentChildren } from 'preact';
import { useEffect, useId, useRef, useState } from 'preact/hooks';
import type { AddedView } from '../../protocol.ts';
import { ApiProblem, api } from './api.ts';
import {
  emptyForm,
  type Field,
  fieldAt,
  fileFor,
  fileOf,
  isCommand,
  type NewForm,
  requestOf,
  totalOf,
  type Wrong,
  wrongIn,
} from './new-scenario.ts';
import { Card, Trouble } from './parts.tsx';
import { takeFile } from './take-files.ts';
import { shown } from './text.ts';

interface LabelledInit {
  readonly title: string;
  readonly wrong: string | undefined;
  /** Receives the ID for the field. The error message has the ID `${id}-wrong`. */
  readonly children: (id: string) => ComponentChildren;
}

function Labelled({ title, wrong, children }: LabelledInit) {
  const id = useId();
  return (
    <div class="field">
      <label for={id}>{title}</label>
      {children(id)}
      <span id={`${id}-wrong`} class="bad">
        {wrong}
      </span>
    </div>
  );
}

const sentence = ({ message, hint }: ApiProblem): string =>
  `${message.charAt(0).toUpperCase()}${message.slice(1)}${hint === '' ? '' : ` – ${hint}`}`;

const ask = (form: NewForm): Promise<AddedView> =>
  isCommand(form.address) ? takeFile(new Blob([form.address]), { path: fileOf(form), total: totalOf(form) }) : api.make(requestOf(form));

interface NewScenarioInit {
  /** Whether the folder has no scenario yet. */
  readonly isFirst: boolean;
  readonly onAdded: (added: AddedView) => void;
  /** Other ways to create a scenario. */
  readonly children: ComponentChildren;
}

export function NewScenario({ isFirst, onAdded, children }: NewScenarioInit) {
  const [form, setForm] = useState<NewForm>(emptyForm);
  const [wrong, setWrong] = useState<Wrong>({});
  const [error, setError] = useState<unknown>(null);
  const [isBusy, setBusy] = useState(false);
  const place = useRef<HTMLFormElement>(null);

  // Focus the first field.
  useEffect(() => place.current?.querySelector('textarea')?.focus(), []);

  const refuse = (found: Wrong): void => {
    setWrong(found);
    const [first] = (['address', 'people', 'minutes', 'file'] as const).filter((name) => found[name] !== undefined);
    place.current?.querySelector<HTMLElement>(`[name=${first}]`)?.focus();
  };
  const submit = async (): Promise<void> => {
    const found = wrongIn(form);
    setError(null);
    if (Object.keys(found).length > 0) return refuse(found);
    setWrong({});
    setBusy(true);
    await ask(form).then(onAdded, (problem: unknown) => {
      const field = problem instanceof ApiProblem ? fieldAt(problem.key) : null;
      if (!(problem instanceof ApiProblem) || field === null) return setError(problem);
      refuse({ [field]: sentence(problem) });
    });
    setBusy(false);
  };
  const field = (name: Field, id: string) => ({
    id,
    name,
    autocomplete: 'off',
    spellcheck: false,
    'aria-invalid': wrong[name] !== undefined,
    'aria-describedby': `${id}-wrong`,
    onInput: ({ currentTarget: { value } }: { currentTarget: { value: string } }) => setForm((now) => ({ ...now, [name]: value })),
  });
  const saidOf = (name: Field): string | undefined => (wrong[name] === undefined ? undefined : shown(wrong[name]));
  return (
    <Card title={isFirst ? 'Your first scenario' : 'New scenario'} id="new" class="new-scenario">
      <form
        ref={place}
        noValidate
        class="values-form"
        onSubmit={(event) => {
          event.preventDefault();
          void submit();
        }}
      >
        <div class="wide-field">
          <Labelled title="Address of your service" wrong={saidOf('address')}>
            {(id) => (
              // A textarea preserves the line breaks of a pasted command. Enter submits the form.
              <textarea
                {...field('address', id)}
                rows={1}
                inputMode="url"
                placeholder="https://my-service.example/"
                value={form.address}
                onKeyDown={(event) => {
                  if (event.key !== 'Enter' || event.shiftKey || event.isComposing) return;
                  event.preventDefault();
                  place.current?.requestSubmit();
                }}
              />
            )}
          </Labelled>
          <p class="dim">http, https, ws, wss, sip or h323. A copied curl command works too.</p>
        </div>
        <Labelled title="Virtual users" wrong={saidOf('people')}>
          {(id) => <input {...field('people', id)} type="text" inputMode="numeric" value={form.people} />}
        </Labelled>
        <Labelled title="Minutes" wrong={saidOf('minutes')}>
          {(id) => <input {...field('minutes', id)} type="text" inputMode="decimal" value={form.minutes} />}
        </Labelled>
        <Labelled title="File" wrong={saidOf('file')}>
          {(id) => <input {...field('file', id)} type="text" placeholder="scenario.yaml" value={form.file ?? fileFor(form.address)} />}
        </Labelled>
        <div class="buttons wide-field">
          <button type="submit" class="primary" disabled={isBusy}>
            Create
          </button>
          <span class="dim">This does not start a run.</span>
        </div>
      </form>
      {error !== null && <Trouble error={error} />}
      {children}
    </Card>
  );
}
