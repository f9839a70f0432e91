// The Catapult tab: select, create or edit a scenario, preview its plan and start it. The plan is updated half a second
// after the last edit. Starting saves the text first, because the run reads the file. If the file has changed on disk,
// the user must choose which version to keep.

import { useEffect, useState } from 'preact/hooks';
import type { PlanRequest, PlanView, ProblemView, RerunView, ScenarioRow } from '../../../protocol.ts';
import { Card, Chip, ErrorNotice, Loading } from '../components/components.tsx';
import { ApiError, api, type VersionedScenario } from '../state/api.ts';
import { after } from '../state/browser.ts';
import { useAction, useLoaded } from '../state/loaded.ts';
import { useModel } from '../state/model.ts';
import { goTo } from '../state/route.ts';
import { tagTexts } from '../state/run-rows.ts';
import { displayText } from '../state/text.ts';
import { LaunchProblems } from './cost-table.tsx';
import { type Draft, draftOf, storeDraft } from './drafts.ts';
import { EditForms } from './edit-forms.tsx';
import type { Editor } from './editor.ts';
import { useFileDrop } from './file-drop.ts';
import { ChooseFile, ImportResults } from './file-import.tsx';
import { InstancesForm } from './instances-form.tsx';
import { LazyEditor } from './lazy-editor.tsx';
import { LoadFields, TagsField } from './load-fields.tsx';
import { emptyLoadForm, type LoadForm, parseLoadForm, parseTags, toLoadForm } from './load-form.ts';
import { NewScenario } from './new-form.tsx';
import { type InstancesFormValues, localOnly, toInstancesForm, toInstancesRequest } from './placements.ts';
import { PlanCard, ProblemList } from './plan-view.tsx';
import { ScenarioList } from './scenario-list.tsx';
import { StartButton, WhyNotStarted } from './start-button.tsx';
import { type ImportResult, importFiles } from './upload-files.ts';
import { VariablesForm } from './variables-form.tsx';

const PLAN_DEBOUNCE_MS = 500;
/** The URL segment, in place of a scenario path, that opens the form for a new scenario. */
const NEW_SEGMENT = 'new';

export function Catapult({ path }: { path: readonly string[] }) {
  const { session } = useModel();
  const canAdd = session?.canStart === true;
  const [scenarios, setScenarios] = useState<readonly ScenarioRow[] | null>(null);
  const [error, setError] = useState<unknown>(null);
  const load = (): void => void api.scenarios().then(setScenarios, setError);
  useEffect(load, []);
  /** A scenario that was just created without notes. Its start button gets the focus. */
  const [createdPath, setCreatedPath] = useState<string | null>(null);
  /** The results of importing dropped, selected or pasted files. */
  const [imports, setImports] = useState<readonly ImportResult[]>([]);
  const show = (results: readonly ImportResult[]): void => {
    setImports(results);
    load();
    const scenario = lastImportedPath(results);
    setCreatedPath(hasNoNotes(results) ? scenario : null);
    if (scenario !== null) goTo('catapult', ...scenario.split('/'));
  };
  const { run, isBusy } = useAction();
  const upload = (files: readonly File[]): void => {
    if (files.length > 0) run(() => importFiles(files).then(show));
  };
  const isDraggingOver = useFileDrop(canAdd && !isBusy ? upload : null);
  const { scenario: requestedPath, again: rerunId } = parseRoute(path);
  const isEmpty = scenarios?.length === 0 && requestedPath === null;
  const isNew = canAdd && (path[0] === NEW_SEGMENT || isEmpty);
  const chosen = isNew ? null : (requestedPath ?? scenarios?.[0]?.path ?? null);
  // Hide the import results if they concern another scenario or have no notes.
  const hideImports = (lastImportedPath(imports) ?? chosen) !== chosen || createdPath !== null;
  return (
    <>
      <ErrorNotice error={error} />
      {scenarios === null && error === null && <Loading what="scenarios" />}
      {isDraggingOver && <p class="drop-here">Drop the file to add it to this folder</p>}
      {imports.length > 0 && !hideImports && <ImportResults taken={imports} onClose={() => setImports([])} />}
      <div class={`catapult ${scenarios?.length === 0 ? 'alone' : ''}`}>
        {scenarios !== null && scenarios.length > 0 && <ScenarioList scenarios={scenarios} chosen={chosen} canAdd={canAdd} />}
        {isEmpty && !canAdd && <p class="empty dim">There is no scenario in this folder yet.</p>}
        {isNew && (
          <NewScenario isFirst={isEmpty} onAdded={(added) => show([{ name: 'Your command', added, error: null }])}>
            <ChooseFile isBusy={isBusy} onFiles={upload} />
          </NewScenario>
        )}
        {chosen !== null && (
          <Workbench key={`${chosen} ${rerunId}`} path={chosen} rerunId={rerunId} isJustCreated={chosen === createdPath} onSaved={load} />
        )}
      </div>
    </>
  );
}

/** Returns the path of the last imported scenario, or null if there is none. */
const lastImportedPath = (imports: readonly ImportResult[]): string | null =>
  imports.findLast(({ added }) => (added?.path ?? null) !== null)?.added?.path ?? null;
/** Returns whether all imports succeeded without notes. */
const hasNoNotes = (imports: readonly ImportResult[]): boolean => imports.every(({ added }) => added?.notes.length === 0);

/** Parses the route: a scenario path, optionally followed by the run whose values fill the form. */
function parseRoute(path: readonly string[]): { scenario: string | null; again: string | null } {
  if (path[0] === NEW_SEGMENT) return { scenario: null, again: null };
  const end = path.findIndex((segment) => /\.ya?ml$/.test(segment)) + 1;
  if (end === 0) return { scenario: path.length === 0 ? null : path.join('/'), again: null };
  return { scenario: path.slice(0, end).join('/'), again: path[end] === 'again' ? (path[end + 1] ?? null) : null };
}

/** Requests the plan of the edited text, debounced. */
function usePlan(text: string | null, inputs: Omit<PlanRequest, 'text'>): { plan: PlanView | null; error: unknown; isStale: boolean } {
  const [result, setResult] = useState<{ plan: PlanView | null; error: unknown; key: string }>({ plan: null, error: null, key: '' });
  const key = JSON.stringify([text, inputs]);
  useEffect(() => {
    if (text === null) return;
    let isCurrent = true;
    const cancel = after(result.plan === null ? 0 : PLAN_DEBOUNCE_MS, () => {
      api.plan({ ...inputs, text }).then(
        (plan) => isCurrent && setResult({ plan, error: null, key }),
        (error: unknown) => isCurrent && setResult((previous) => ({ ...previous, error })),
      );
    });
    return () => {
      isCurrent = false;
      cancel();
    };
  }, [key]);
  return { plan: result.plan, error: result.error, isStale: result.key !== key };
}

interface FormValues {
  readonly variables: Readonly<Record<string, string>>;
  /** Null until the user chooses a number. */
  readonly nodes: number | null;
  readonly instances: InstancesFormValues;
  readonly load: LoadForm;
  readonly tags: string;
}

/** Holds the form values, initialized from a stored run if one is given. */
function useForm(rerunId: string | null) {
  const [values, setValues] = useState<FormValues>({ variables: {}, nodes: null, instances: localOnly, load: emptyLoadForm, tags: '' });
  const { value: rerun, error } = useLoaded(rerunId ?? '', async () => {
    if (rerunId === null) return null;
    const view = await api.rerunView(rerunId);
    const { variables, nodes, machines, total } = view.request;
    setValues({ variables, nodes, instances: toInstancesForm(machines), load: toLoadForm(total), tags: tagTexts(view.request).join(', ') });
    return view;
  });
  const set = (changes: Partial<FormValues>): void => setValues((current) => ({ ...current, ...changes }));
  const changeInstances = (change: (current: InstancesFormValues) => InstancesFormValues): void =>
    setValues((current) => ({ ...current, instances: change(current.instances) }));
  return { ...values, set, changeInstances, rerun, error };
}

interface WorkbenchProps {
  readonly path: string;
  /** The ID of the stored run that fills the form. */
  readonly rerunId: string | null;
  /** Whether the scenario was just created or imported. */
  readonly isJustCreated: boolean;
  readonly onSaved: () => void;
}

function Workbench({ path, rerunId, isJustCreated, onSaved }: WorkbenchProps) {
  const { session } = useModel();
  const [saved, setSaved] = useState<VersionedScenario | null>(null);
  const [text, setText] = useState<string | null>(null);
  const form = useForm(rerunId);
  const { variables } = form;
  const [nodesDefault, setNodesDefault] = useState(1);
  const nodes = form.nodes ?? nodesDefault;
  const instances = toInstancesRequest(form.instances);
  const { total, invalidFields } = parseLoadForm(form.load);
  const tags = parseTags(form.tags);
  const inputs = {
    path,
    variables,
    nodes,
    ...(instances === undefined ? {} : { machines: instances }),
    ...(total === undefined ? {} : { total }),
    ...(tags === null || Object.keys(tags).length === 0 ? {} : { tags }),
  };
  const { run, isBusy, error, setError } = useAction();
  const [hasSaved, setHasSaved] = useState(false);
  const [editor, setEditor] = useState<Editor | null>(null);
  const { plan, error: planError, isStale: isPlanStale } = usePlan(text, inputs);
  const canStart = session?.canStart === true;

  useEffect(() => {
    const draft = draftOf(path);
    const show = ({ saved: file, text: shownText }: Draft): void => {
      setSaved(file);
      setText(shownText);
    };
    if (draft !== null) show(draft);
    else api.scenario(path).then((file) => show({ saved: file, text: file.text }), setError);
  }, [path]);
  useEffect(() => {
    if (saved !== null && text !== null) storeDraft(path, { saved, text });
  }, [saved, text]);
  useEffect(() => {
    if (plan?.ok === true) setNodesDefault(plan.nodesDefault);
  }, [plan]);
  useEffect(() => editor?.setProblems(plan?.ok === false ? plan.problems : []), [plan, editor]);

  /** Saves the text and returns the new version of the file. */
  const save = async (expectedVersion: string | null): Promise<string | null> => {
    if (text === null) return null;
    const savedFile = await api.save(path, text, expectedVersion);
    setSaved(savedFile);
    setHasSaved(true);
    onSaved();
    return savedFile.version;
  };
  const reload = async (): Promise<void> => {
    const file = await api.scenario(path);
    setSaved(file);
    editor?.setText(file.text);
    setText(file.text);
  };
  const isChanged = saved !== null && text !== saved.text;
  const savedVersion = saved?.version ?? null;
  const start = async (agreedUsd: number | null): Promise<void> => {
    const version = isChanged ? await save(savedVersion) : savedVersion;
    await api.start({
      ...inputs,
      ...(version === null ? {} : { version }),
      ...(agreedUsd === null ? {} : { agreedUsd }),
    });
    goTo('live');
  };
  const onGoTo = ({ line, column }: ProblemView): void => editor?.goTo(line ?? 1, column ?? 1);
  return (
    <div class="workbench">
      <Card title={displayText(path)} id="workbench" aside={isChanged ? <Chip tone="warn">changed</Chip> : null}>
        {rerunId !== null && form.rerun !== null && <PrefillNotice id={rerunId} view={form.rerun} />}
        {saved === null && error === null && <Loading what="the scenario" />}
        {saved !== null && <LazyEditor key={path} text={text ?? saved.text} onChange={setText} onReady={setEditor} />}
        {plan?.ok === false && <ProblemList problems={plan.problems} command={plan.command} onGoTo={onGoTo} />}
        <EditForms plan={plan} editor={editor} isScaled={total !== undefined} />
        <LoadFields plan={plan} load={form.load} onLoad={(load) => form.set({ load })} />
        <VariablesForm plan={plan} variables={variables} onVariables={(variables) => form.set({ variables })} />
        <TagsField text={form.tags} onText={(tags) => form.set({ tags })} />
        <InstancesForm
          instances={form.instances}
          nodes={nodes}
          onInstances={form.changeInstances}
          onNodes={(nodes) => form.set({ nodes })}
        />
        {plan?.ok === true && plan.machines !== null && <LaunchProblems problems={plan.machines.problems} />}
        <div class="start-bar">
          <div class="buttons">
            <button type="button" disabled={!canStart || isBusy || !isChanged} onClick={() => run(() => save(savedVersion))}>
              Save
            </button>
            <StartButton
              plan={plan}
              isPlanStale={isPlanStale}
              isEnabled={canStart && !isBusy && invalidFields.length === 0 && tags !== null}
              shouldFocus={isJustCreated}
              onStart={(agreedUsd) => run(() => start(agreedUsd))}
            />
            {!canStart && <span class="dim">This session is read-only.</span>}
            {canStart && <WhyNotStarted plan={plan} isLoadInvalid={invalidFields.length > 0} areTagsInvalid={tags === null} />}
          </div>
          <p class="dim" aria-live="polite">
            {hasSaved && !isChanged && (
              <>
                Saved to <code>{displayText(path)}</code>
              </>
            )}
          </p>
          {[error, planError, form.error].map((problem, index) => (
            <ErrorNotice key={index} error={problem} />
          ))}
          {error instanceof ApiError && error.code === 'QUILT_CONSOLE_CHANGED' && (
            <div class="buttons">
              <button type="button" disabled={isBusy} onClick={() => run(reload)}>
                Reload
              </button>
              <button type="button" class="danger" disabled={isBusy} onClick={() => run(() => save(null))}>
                Overwrite
              </button>
              <span class="dim">Reloading discards your edits.</span>
            </div>
          )}
        </div>
      </Card>
      {plan?.ok === true && <PlanCard plan={plan} />}
    </div>
  );
}

/** Names the run that the form values come from, and lists the arguments that the form cannot show. */
function PrefillNotice({ id, view: { isChanged, more } }: { id: string; view: RerunView }) {
  return (
    <p class={`notice ${isChanged ? 'warn' : 'calm'}`}>
      Filled in from the run <a href={`#/runs/${encodeURIComponent(id)}`}>{displayText(id)}</a>.
      {isChanged && ' The scenario has changed since that run.'}
      {more.length > 0 && (
        <>
          {' '}
          Not shown here, but kept by “Again” in the list of runs: <code>{displayText(more.join(' '))}</code>
        </>
      )}
    </p>
  );
}
