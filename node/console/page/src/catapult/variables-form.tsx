// The form for the variables of a scenario, with their descriptions.

import { useRef } from 'preact/hooks';
import type { PlanView } from '../../../protocol.ts';
import { UntrustedText } from '../components/components.tsx';

type ValidPlan = Extract<PlanView, { ok: true }>;

interface VariablesFormProps {
  readonly plan: PlanView | null;
  readonly variables: Readonly<Record<string, string>>;
  readonly onVariables: (variables: Readonly<Record<string, string>>) => void;
}

/** Values that equal the scenario's defaults are not sent. A secret is typed unseen, and its masked default is only a placeholder. */
export function VariablesForm({ plan, variables, onVariables }: VariablesFormProps) {
  const lastValidPlan = useRef<Pick<ValidPlan, 'variables' | 'descriptions' | 'secretVariables'>>({ variables: {}, descriptions: {} });
  // A plan is also invalid while a variable has no value, and the form is where the user enters it.
  const { variables: declared = {}, descriptions: described = {}, secretVariables: secret = [] } = plan ?? {};
  if (plan?.ok === true || Object.keys(declared).length > 0)
    lastValidPlan.current = { variables: declared, descriptions: described, secretVariables: secret };
  const set = (name: string, value: string, defaultValue: string): void => {
    const { [name]: _, ...rest } = variables;
    onVariables(value === defaultValue ? rest : { ...rest, [name]: value });
  };
  const { descriptions, secretVariables = [] } = lastValidPlan.current;
  const rows = Object.entries(lastValidPlan.current.variables).map(([name, shown]) =>
    secretVariables.includes(name)
      ? { name, isSecret: true, defaultValue: '', placeholder: shown === '' ? undefined : 'default of the scenario' }
      : { name, isSecret: false, defaultValue: shown, placeholder: undefined },
  );
  if (rows.length === 0) return null;
  return (
    <form class="values-form" onSubmit={(event) => event.preventDefault()}>
      {rows.map(({ name, isSecret, defaultValue, placeholder }) => (
        <label key={name}>
          <span>
            <UntrustedText text={name} max={32} />
            {descriptions[name] !== undefined && (
              <span class="described">
                {' '}
                <UntrustedText text={descriptions[name]} max={60} />
              </span>
            )}
          </span>
          <input
            {...(isSecret ? { type: 'password' } : { type: 'text' })}
            placeholder={placeholder}
            value={variables[name] ?? defaultValue}
            autocomplete="off"
            spellcheck={false}
            onInput={(event) => set(name, event.currentTarget.value, defaultValue)}
          />
        </label>
      ))}
    </form>
  );
}
