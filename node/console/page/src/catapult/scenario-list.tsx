// The list of the folder's scenarios, with file names to distinguish scenarios of the same name. On narrow screens it
// is collapsed, so that the selected scenario comes first.

import { useState } from 'preact/hooks';
import type { ScenarioRow } from '../../../protocol.ts';
import { Card, Chip } from '../components/components.tsx';
import { goTo } from '../state/route.ts';
import { displayText } from '../state/text.ts';

interface ScenarioListProps {
  readonly scenarios: readonly ScenarioRow[];
  /** Null while a new scenario is being created. */
  readonly chosen: string | null;
  readonly canAdd: boolean;
}

export function ScenarioList({ scenarios, chosen, canAdd }: ScenarioListProps) {
  const [isOpen, setOpen] = useState(false);
  const choose = (...segments: readonly string[]): void => {
    setOpen(false);
    goTo('catapult', ...segments);
  };
  const aside = (
    <div class="buttons">
      <button type="button" class="fold" aria-expanded={isOpen} aria-controls="scenario-list" onClick={() => setOpen(!isOpen)}>
        {isOpen ? 'Close' : `Choose from ${scenarios.length}`}
      </button>
      {canAdd && (
        <button type="button" aria-current={chosen === null} onClick={() => choose('new')}>
          New
        </button>
      )}
    </div>
  );
  return (
    <Card title="Scenarios" class={`scenarios ${isOpen ? 'open' : ''}`} aside={aside}>
      <ul id="scenario-list">
        {scenarios.map(({ path, name, description, isValid }) => (
          <li key={path}>
            <button type="button" class="scenario-choice" aria-current={path === chosen} onClick={() => choose(...path.split('/'))}>
              <span class="scenario-name">
                {displayText(name === '' ? path : name)}
                {!isValid && <Chip tone="bad">problems</Chip>}
              </span>
              <code class="dim">{displayText(path)}</code>
              {description !== '' && <span class="dim">{displayText(description)}</span>}
            </button>
          </li>
        ))}
      </ul>
    </Card>
  );
}
