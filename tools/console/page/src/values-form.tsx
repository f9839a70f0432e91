// The form for the variables of a scenario, with their descriptions.

import { useRef } from 'preact/hooks';
import type { PlanView } from '../../protocol.ts';
import { Text } from './parts.tsx';

type GoodPlan = Extract<PlanView, { ok: true }>;

interface ValuesInit {
  readonly plan: PlanView | null;
  readonly variables: Readonly<Record<string, string>>;
  readonly onVariables: (variables: Readonly<Record<string, string>>) => void;
}

/** Values that equal the scenario's defaults are not sent. */
export function Values({ plan, variables, onVariables }: ValuesInit) {
  const known = useRef<Pick<GoodPlan, 'variables' | 'descriptions'>>({ variables: {}, descriptions: {} });
  if (plan?.ok === true) known.current = plan;
  const set = (name: string, value: string, usual: string): void => {
    const { [name]: _, ...rest } = variables;
    onVariables(value === usual ? rest : { ...rest, [name]: value });
  };
  const { descriptions } = known.current;
  const rows = Object.entries(known.current.variables);
  if (rows.length === 0) return null;
  return (
    <form class="values-form" onSubmit={(event) => event.preventDefault()}>
      {rows.map(([name, usual]) => (
        <label key={name}>
          <span>
            <Text text={name} max={32} />
            {descriptions[name] !== undefined && (
              <span class="described">
                {' '}
                <Text text={descriptions[name]} max={60} />
              </span>
            )}
          </span>
          <input
            type="text"
            value={variables[name] ?? usual}
            autocomplete="off"
            spellcheck={false}
            onInput={(event) => set(name, event.currentTarget.value, usual)}
          />
        </label>
      ))}
    </form>
  );
}
