// Shared UI components: untrusted text, cards, chips, bars, copyable commands, errors and tabs. All text is rendered as
// text nodes.

import type { ComponentChildren } from 'preact';
import { useRef, useState } from 'preact/hooks';
import { ApiError } from '../state/api.ts';
import { after } from '../state/browser.ts';
import { breakableSegments, displayText, truncateSentence, truncateText } from '../state/text.ts';

/** Maximum length of expanded text. Browsers are slow to lay out longer lines. */
const EXPANDED_LENGTH_MAX = 20_000;
const COMMAND_MAX = 2000;

/** Renders untrusted text with visible control characters. Text longer than `max` is truncated and can be expanded. */
export function UntrustedText({ text, max = 200, isSentence = false }: { text: string; max?: number; isSentence?: boolean }) {
  const [isExpanded, setExpanded] = useState(false);
  const truncated = isSentence ? truncateSentence(text, max) : truncateText(text, max);
  const shown = truncated !== null && isExpanded ? displayText(text, EXPANDED_LENGTH_MAX) : displayText(truncated ?? text, max);
  return (
    <span class="foreign">
      {breakableSegments(shown).flatMap((segment, index) => (index === 0 ? [segment] : [<wbr key={index} />, segment]))}
      {truncated !== null && (
        <button type="button" class="link" aria-expanded={isExpanded} onClick={() => setExpanded(!isExpanded)}>
          {isExpanded ? 'less' : `… ${text.length - truncated.length} more`}
        </button>
      )}
    </span>
  );
}

export function Card(props: { title: string; id?: string; class?: string; aside?: ComponentChildren; children: ComponentChildren }) {
  const id = props.id ?? props.title.toLowerCase().replace(/\W+/g, '-');
  return (
    <section class={`card ${props.class ?? ''}`} aria-labelledby={`${id}-title`} id={id}>
      <header class="card-head">
        <h2 id={`${id}-title`}>{props.title}</h2>
        {props.aside}
      </header>
      {props.children}
    </section>
  );
}

/** Folds content behind a label. Without a label, and in print, the content is shown. */
export function Folded({ label, children }: { label: string | null; children: ComponentChildren }) {
  if (label === null) return <>{children}</>;
  return (
    <details class="fine">
      <summary>{label}</summary>
      {children}
    </details>
  );
}

export type Tone = 'good' | 'warn' | 'bad' | 'calm' | 'accent';

export const Chip = ({ tone, children }: { tone: Tone; children: ComponentChildren }) => <span class={`chip ${tone}`}>{children}</span>;

/** One value of a list with the class `figures`. */
export function Figure({ name, value, detail, tone }: { name: string; value: string; detail?: string; tone?: Tone | undefined }) {
  return (
    <div class="figure">
      <dt>{name}</dt>
      <dd class={tone ?? ''}>
        {value}
        {detail !== undefined && <small> {detail}</small>}
      </dd>
    </div>
  );
}

/** `mark` is the target value. Both it and `share` are fractions of the full width. */
export function Bar({ share, mark, tone = 'accent', label }: { share: number; mark?: number; tone?: Tone; label: string }) {
  const percent = (value: number): string => `${Math.max(0, Math.min(1, value)) * 100}%`;
  return (
    <span class={`bar ${tone}`} role="img" aria-label={label}>
      <span class="bar-fill" style={{ width: percent(share) }} />
      {mark !== undefined && <span class="bar-mark" style={{ left: percent(mark) }} />}
    </span>
  );
}

/** A command line with a copy button. */
export function CommandLine({ command }: { command: string }) {
  const [isCopied, setCopied] = useState(false);
  const copy = (): void => {
    navigator.clipboard.writeText(command).then(
      () => {
        setCopied(true);
        after(1500, () => setCopied(false));
      },
      () => setCopied(false),
    );
  };
  return (
    <span class="command">
      <code>{displayText(command, COMMAND_MAX)}</code>
      <button type="button" class="small" onClick={copy} aria-label={`Copy the command ${displayText(command)}`}>
        {isCopied ? 'Copied' : 'Copy'}
      </button>
    </span>
  );
}

export function ErrorNotice({ error }: { error: unknown }) {
  if (error === null) return null;
  const message = error instanceof Error ? error.message : String(error);
  const hint = error instanceof ApiError ? error.hint : '';
  return (
    <p class="notice bad" role="alert">
      <UntrustedText text={message} />
      {hint !== '' && (
        <span class="dim">
          {' '}
          — <UntrustedText text={hint} />
        </span>
      )}
    </p>
  );
}

export const Loading = ({ what }: { what: string }) => <p class="empty dim loading">Loading {what}…</p>;

export interface Tab {
  readonly id: string;
  readonly name: string;
}

/** Tabs that follow the ARIA Authoring Practices: a single tab stop, with arrow keys, Home and End to switch. */
export function Tabs(props: { label: string; tabs: readonly Tab[]; chosen: string; onChoose: (id: string) => void }) {
  const { label, tabs, chosen, onChoose } = props;
  const list = useRef<HTMLDivElement>(null);
  const onKeyDown = (event: KeyboardEvent): void => {
    const index = tabs.findIndex(({ id }) => id === chosen);
    const last = tabs.length - 1;
    const indexByKey: Readonly<Record<string, number>> = {
      ArrowRight: index === last ? 0 : index + 1,
      ArrowLeft: index <= 0 ? last : index - 1,
      Home: 0,
      End: last,
    };
    const targetIndex = indexByKey[event.key];
    const tab = targetIndex === undefined ? undefined : tabs[targetIndex];
    if (tab === undefined) return;
    event.preventDefault();
    onChoose(tab.id);
    list.current?.querySelector<HTMLElement>(`#tab-${tab.id}`)?.focus();
  };
  return (
    <div class="tabs" role="tablist" aria-label={label} ref={list} onKeyDown={onKeyDown}>
      {tabs.map(({ id, name }) => (
        <button
          type="button"
          role="tab"
          key={id}
          id={`tab-${id}`}
          aria-selected={id === chosen}
          aria-controls="page"
          tabIndex={id === chosen ? 0 : -1}
          onClick={() => onChoose(id)}
        >
          {name}
        </button>
      ))}
    </div>
  );
}
