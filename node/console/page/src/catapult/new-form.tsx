// The form that creates a scenario from a URL, a number of virtual users and a duration. A curl command can replace the
// URL. Errors appear at their field, which receives the focus.

import type { ComponentChildren } from 'preact';
import { useEffect, useId, useRef, useState } from 'preact/hooks';
import type { AddedFilesView } from '../../../protocol.ts';
import { Card, ErrorNotice } from '../components/components.tsx';
import { ApiError, api } from '../state/api.ts';
import { useAction } from '../state/loaded.ts';
import { displayText } from '../state/text.ts';
import {
  emptyForm,
  type FieldErrors,
  fieldForKey,
  fileNameForUrl,
  formTotalLoad,
  isCurlCommand,
  type NewScenarioField,
  type NewScenarioForm,
  scenarioFileName,
  toNewScenarioRequest,
  validateNewScenario,
} from './new-scenario.ts';
import { importFile } from './upload-files.ts';

interface LabeledFieldProps {
  readonly title: string;
  readonly fieldError: string | undefined;
  /** Receives the ID for the field. The error message has the ID `${id}-wrong`. */
  readonly children: (id: string) => ComponentChildren;
}

function LabeledField({ title, fieldError, children }: LabeledFieldProps) {
  const id = useId();
  return (
    <div class="field">
      <label for={id}>{title}</label>
      {children(id)}
      <span id={`${id}-wrong`} class="bad">
        {fieldError}
      </span>
    </div>
  );
}

const formatApiError = ({ message, hint }: ApiError): string =>
  `${message.charAt(0).toUpperCase()}${message.slice(1)}${hint === '' ? '' : ` – ${hint}`}`;

const createScenario = (form: NewScenarioForm): Promise<AddedFilesView> =>
  isCurlCommand(form.address)
    ? importFile(new Blob([form.address]), { path: scenarioFileName(form), total: formTotalLoad(form) })
    : api.createScenario(toNewScenarioRequest(form));

interface NewScenarioProps {
  /** Whether the folder has no scenario yet. */
  readonly isFirst: boolean;
  readonly onAdded: (added: AddedFilesView) => void;
  /** Other ways to create a scenario. */
  readonly children: ComponentChildren;
}

export function NewScenario({ isFirst, onAdded, children }: NewScenarioProps) {
  const [form, setForm] = useState<NewScenarioForm>(emptyForm);
  const [fieldError, setFieldError] = useState<FieldErrors>({});
  const { run, isBusy, error } = useAction();
  const formElement = useRef<HTMLFormElement>(null);

  // Focus the first field.
  useEffect(() => formElement.current?.querySelector('textarea')?.focus(), []);

  const showErrors = (errors: FieldErrors): void => {
    setFieldError(errors);
    const [first] = (['address', 'people', 'minutes', 'file'] as const).filter((name) => errors[name] !== undefined);
    formElement.current?.querySelector<HTMLElement>(`[name=${first}]`)?.focus();
  };
  const submit = async (): Promise<void> => {
    const errors = validateNewScenario(form);
    if (Object.keys(errors).length > 0) return showErrors(errors);
    setFieldError({});
    await createScenario(form).then(onAdded, (problem: unknown) => {
      const field = problem instanceof ApiError ? fieldForKey(problem.key) : null;
      if (!(problem instanceof ApiError) || field === null) throw problem;
      showErrors({ [field]: formatApiError(problem) });
    });
  };
  const field = (name: NewScenarioField, id: string) => ({
    id,
    name,
    autocomplete: 'off',
    spellcheck: false,
    'aria-invalid': fieldError[name] !== undefined,
    'aria-describedby': `${id}-wrong`,
    onInput: ({ currentTarget: { value } }: { currentTarget: { value: string } }) => setForm((current) => ({ ...current, [name]: value })),
  });
  const errorOf = (name: NewScenarioField): string | undefined =>
    fieldError[name] === undefined ? undefined : displayText(fieldError[name]);
  return (
    <Card title={isFirst ? 'Your first scenario' : 'New scenario'} id="new" class="new-scenario">
      <form
        ref={formElement}
        noValidate
        class="values-form"
        onSubmit={(event) => {
          event.preventDefault();
          run(submit);
        }}
      >
        <div class="wide-field">
          <LabeledField title="Address of your service" fieldError={errorOf('address')}>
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
                  formElement.current?.requestSubmit();
                }}
              />
            )}
          </LabeledField>
          <p class="dim">http, https, ws, wss, sip or h323. A copied curl command works too.</p>
        </div>
        <LabeledField title="Virtual users" fieldError={errorOf('people')}>
          {(id) => <input {...field('people', id)} type="text" inputMode="numeric" value={form.people} />}
        </LabeledField>
        <LabeledField title="Minutes" fieldError={errorOf('minutes')}>
          {(id) => <input {...field('minutes', id)} type="text" inputMode="decimal" value={form.minutes} />}
        </LabeledField>
        <LabeledField title="File" fieldError={errorOf('file')}>
          {(id) => (
            <input {...field('file', id)} type="text" placeholder="scenario.yaml" value={form.file ?? fileNameForUrl(form.address)} />
          )}
        </LabeledField>
        <div class="buttons wide-field">
          <button type="submit" class="primary" disabled={isBusy}>
            Create
          </button>
          <span class="dim">This does not start a run.</span>
        </div>
      </form>
      <ErrorNotice error={error} />
      {children}
    </Card>
  );
}
