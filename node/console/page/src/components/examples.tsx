// Shows example sessions with the renderer of the HTML report, and lets the numbers in tables open them. Examples can take
// megabytes, so those of a live run are fetched only on a click, and a panel is drawn only when it opens.

import { type ComponentChildren, createContext, h } from 'preact';
import { useContext, useEffect, useLayoutEffect, useMemo, useState } from 'preact/hooks';
import type { ViewElement } from '../../../../results/present/examples/element.ts';
import { choicePanels, topicList, topicPanel } from '../../../../results/present/examples/panel.ts';
import { EXAMPLE_STYLE } from '../../../../results/present/examples/style.ts';
import { type ExampleTopic, findTopic, missingExamplesText, panelIdOf, topicsOf } from '../../../../results/present/examples/topics.ts';
import type { ExampleQuery } from '../../../../results/present/view/table.ts';
import type { Summary } from '../../../../results/schemas/summary-types.ts';
import { api } from '../state/api.ts';
import { useModel } from '../state/model.ts';
import { Card, UntrustedText } from './components.tsx';

interface Loaded {
  readonly topics: readonly ExampleTopic[];
  readonly notice: string | null;
  /** What the user clicked on. */
  readonly query?: ExampleQuery | undefined;
}

const NOT_ARRIVED = 'No such example has arrived from the nodes yet. If its node was lost, none will.';
const NOT_LOADED: Loaded = { topics: [], notice: null };
const Examples = createContext({ ...NOT_LOADED, isLive: false, load: (_query?: ExampleQuery): void => {} });

/** The Content Security Policy forbids style elements, but not constructed style sheets. */
export function adoptExampleStyle(): void {
  const sheet = new CSSStyleSheet();
  sheet.replaceSync(EXAMPLE_STYLE);
  document.adoptedStyleSheets.push(sheet);
}

async function fetchTopics(id: string | null, isLive: boolean, query: ExampleQuery | undefined): Promise<Loaded> {
  const { examples, flaw } = await api.examples(id);
  const topics = topicsOf(examples);
  const isMissing = query === undefined ? topics.length === 0 : findTopic(topics, query) === undefined;
  return { topics, query, notice: flaw ?? (isLive && isMissing ? NOT_ARRIVED : null) };
}

interface ProviderProps {
  /** Names a run of the list; null means the watched run. */
  readonly id: string | null;
  /** A change discards the examples of the previous run. */
  readonly runId?: string | null | undefined;
  readonly isLive: boolean;
  readonly children: ComponentChildren;
}

export function ExampleProvider({ id, runId, isLive, children }: ProviderProps) {
  const [loaded, setLoaded] = useState(NOT_LOADED);
  const load = (query?: ExampleQuery): void =>
    void fetchTopics(id, isLive, query).then(setLoaded, ({ message }: Error) =>
      setLoaded(({ topics }) => ({ topics, query, notice: `The examples could not be loaded: ${message}` })),
    );
  useEffect(() => setLoaded(NOT_LOADED), [runId]);
  useEffect(() => (isLive ? undefined : load()), [id, runId, isLive]);
  const value = useMemo(() => ({ ...loaded, isLive, load }), [loaded, id, isLive]);
  return <Examples.Provider value={value}>{children}</Examples.Provider>;
}

/** Makes its children open the examples of the query, if there can be any. */
export function ExampleLink({ query, children }: { query: ExampleQuery; children: ComponentChildren }) {
  const { topics, isLive, load } = useContext(Examples);
  const panelId = panelIdOf(topics, query);
  if (!isLive && panelId === undefined) return <>{children}</>;
  return (
    <button type="button" class="ex-link" title="Show examples" {...(isLive ? { onClick: () => load(query) } : { popovertarget: panelId })}>
      {children}
    </button>
  );
}

const draw = (content: ViewElement | string, handlers = {}): ComponentChildren =>
  typeof content === 'string'
    ? content
    : h(content.tag, { ...content.attributes, ...handlers }, ...content.children.map((child) => draw(child)));

function Panel({ topic, topics }: { topic: ExampleTopic; topics: readonly ExampleTopic[] }) {
  const [isOpen, setOpen] = useState(false);
  const version = useModel().session?.version ?? '';
  const onBeforeToggle = ({ newState }: ToggleEvent): void => setOpen(newState === 'open');
  return useMemo(() => <>{draw(topicPanel(topic, { topics, version }, isOpen ? undefined : 0), { onBeforeToggle })}</>, [topic, isOpen]);
}

export function ExamplesCard({ summary }: { summary?: Summary }) {
  const { topics, notice: flaw, query, isLive, load } = useContext(Examples);
  const isLoaded = topics !== NOT_LOADED.topics;
  const notice = flaw ?? (isLoaded && summary ? missingExamplesText(topics, summary) : null) ?? null;
  const choices = useMemo(() => choicePanels(topics).map((panel) => draw(panel)), [topics]);
  useLayoutEffect(() => {
    if (!isLive || query === undefined) return;
    const panelId = panelIdOf(topics, query);
    if (panelId === undefined) document.getElementById('examples')?.scrollIntoView({ block: 'center' });
    else document.getElementById(panelId)?.showPopover();
  }, [topics, query]);
  if (!isLive && topics.length === 0 && notice === null) return null;
  const loadButton = (
    <button type="button" class="small" onClick={() => load()}>
      {topics.length === 0 ? 'Load examples' : 'Refresh examples'}
    </button>
  );
  return (
    <Card title="Example sessions" id="examples" aside={isLive && loadButton}>
      {notice !== null && (
        <p class="dim" role="status">
          <UntrustedText text={notice} max={600} />
        </p>
      )}
      {draw(topicList(topics))}
      {choices}
      {topics.map((topic) => (
        <Panel key={topic.id} topic={topic} topics={topics} />
      ))}
    </Card>
  );
}
