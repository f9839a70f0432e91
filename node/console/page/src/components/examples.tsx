// Shows example sessions with the renderer of the HTML report, and lets the numbers in tables open them. Examples can take
// megabytes, so those of a live run are fetched only on a click, and a panel is drawn only when it opens.

import { type ComponentChildren, createContext, h } from 'preact';
import { useContext, useEffect, useLayoutEffect, useMemo, useState } from 'preact/hooks';
import type { ViewElement } from '../../../../results/render/examples/element.ts';
import { topicList, topicPanel } from '../../../../results/render/examples/panel.ts';
import { EXAMPLE_STYLE } from '../../../../results/render/examples/style.ts';
import { type ExampleTopic, findTopic, topicsOf } from '../../../../results/render/examples/topics.ts';
import type { ExampleQuery } from '../../../../results/render/view/table.ts';
import { api } from '../state/api.ts';
import { useModel } from '../state/model.ts';
import { Card, UntrustedText } from './components.tsx';

interface Loaded {
  readonly topics: readonly ExampleTopic[];
  readonly notice: string | null;
  /** What the user clicked on. */
  readonly query?: ExampleQuery | undefined;
}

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
  return { topics, query, notice: flaw ?? (isLive && isMissing ? 'No such example has arrived from the nodes yet.' : null) };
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
  const topic = findTopic(topics, query);
  if (!isLive && topic === undefined) return <>{children}</>;
  return (
    <button
      type="button"
      class="ex-link"
      title="Show examples"
      {...(isLive ? { onClick: () => load(query) } : { popovertarget: topic?.id })}
    >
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

export function ExamplesCard() {
  const { topics, notice, query, isLive, load } = useContext(Examples);
  useLayoutEffect(() => {
    if (!isLive || query === undefined) return;
    const topic = findTopic(topics, query);
    if (topic === undefined) document.getElementById('examples')?.scrollIntoView({ block: 'center' });
    else document.getElementById(topic.id)?.showPopover();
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
          <UntrustedText text={notice} />
        </p>
      )}
      {draw(topicList(topics))}
      {topics.map((topic) => (
        <Panel key={topic.id} topic={topic} topics={topics} />
      ))}
    </Card>
  );
}
