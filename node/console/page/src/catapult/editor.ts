// The scenario editor: CodeMirror with YAML highlighting, the server's validation problems, and completion from the
// JSON Schema. It is a separate, lazily loaded chunk. It lives in a shadow root with adopted style sheets, because the
// page's CSP forbids style elements.

import { autocompletion, type CompletionContext, type CompletionResult, completionKeymap } from '@codemirror/autocomplete';
import { defaultKeymap, history, historyKeymap, indentLess, indentMore } from '@codemirror/commands';
import { yaml } from '@codemirror/lang-yaml';
import { bracketMatching, HighlightStyle, indentOnInput, syntaxHighlighting } from '@codemirror/language';
import { type Diagnostic, lintGutter, setDiagnostics } from '@codemirror/lint';
import { EditorState, Transaction } from '@codemirror/state';
import { drawSelection, EditorView, highlightActiveLine, highlightSpecialChars, keymap, lineNumbers } from '@codemirror/view';
import { tags } from '@lezer/highlight';
import type { ProblemView } from '../../../protocol.ts';
import { type CompletionSchema, completionsAt } from '../state/completions.ts';
import { displayText } from '../state/text.ts';

export type Editor = ReturnType<typeof createEditor>;

const theme = EditorView.theme({
  '&': { height: '100%', fontSize: '13px', color: 'var(--text)', backgroundColor: 'transparent' },
  // The container draws the focus outline.
  '&.cm-focused': { outline: 'none' },
  '.cm-scroller': { fontFamily: 'ui-monospace, SFMono-Regular, Menlo, Consolas, monospace', lineHeight: '1.55' },
  '.cm-gutters': { backgroundColor: 'var(--card)', color: 'var(--dim)', border: 'none' },
  '.cm-activeLine': { backgroundColor: 'var(--hover)' },
  '.cm-cursor': { borderLeftColor: 'var(--text)' },
  '&.cm-focused > .cm-scroller > .cm-selectionLayer .cm-selectionBackground, .cm-selectionBackground': {
    backgroundColor: 'var(--selection)',
  },
  '.cm-tooltip': { backgroundColor: 'var(--raised)', color: 'var(--text)', border: '1px solid var(--border)', borderRadius: '6px' },
  '.cm-tooltip-autocomplete ul li[aria-selected]': { backgroundColor: 'var(--accent)', color: 'var(--on-accent)' },
  '.cm-diagnostic-error': { borderLeftColor: 'var(--bad)' },
});

const colors = HighlightStyle.define([
  { tag: [tags.propertyName, tags.definition(tags.propertyName)], color: 'var(--accent-text)' },
  { tag: tags.comment, color: 'var(--dim)', fontStyle: 'italic' },
  { tag: [tags.string, tags.content], color: 'var(--text)' },
  { tag: [tags.number, tags.bool, tags.keyword, tags.atom], color: 'var(--good)' },
  { tag: [tags.punctuation, tags.separator], color: 'var(--dim)' },
]);

function createCompletionSource(schema: CompletionSchema): (context: CompletionContext) => CompletionResult | null {
  return (context) => {
    const line = context.state.doc.lineAt(context.pos);
    const { from, items } = completionsAt(schema, context.state.doc.toString(), line.number - 1, context.pos - line.from);
    if (items.length === 0 || (from === context.pos - line.from && !context.explicit)) return null;
    return {
      from: line.from + from,
      validFor: /^[\w-]*$/,
      options: items.map(({ label, info, isKey }) => ({
        label,
        apply: isKey ? `${label}: ` : label,
        type: isKey ? 'property' : 'enum',
        ...(info === '' ? {} : { info }),
      })),
    };
  };
}

function toDiagnostic(state: EditorState, { message, hint, line, column }: ProblemView): Diagnostic {
  const docLine = state.doc.line(Math.min(state.doc.lines, Math.max(1, line ?? 1)));
  const from = Math.min(docLine.to, docLine.from + Math.max(0, (column ?? 1) - 1));
  const tokenLength = /^[^\s:,\]}]+/.exec(docLine.text.slice(from - docLine.from))?.[0].length ?? 0;
  return { from, to: from + tokenLength, severity: 'error', message: displayText(hint === null ? message : `${message} — ${hint}`) };
}

export function createEditor(container: HTMLElement, schema: CompletionSchema, onChange: (text: string) => void) {
  const root = container.shadowRoot ?? container.attachShadow({ mode: 'open' });
  const indentKeys = [
    { key: 'Mod-]', run: indentMore },
    { key: 'Mod-[', run: indentLess },
  ];
  const view = new EditorView({
    root,
    parent: root,
    state: EditorState.create({
      extensions: [
        lineNumbers(),
        EditorView.lineWrapping,
        lintGutter(),
        history(),
        // Show invisible and bidirectional control characters as dots.
        highlightSpecialChars(),
        drawSelection(),
        indentOnInput(),
        bracketMatching(),
        highlightActiveLine(),
        yaml(),
        syntaxHighlighting(colors),
        autocompletion({ override: [createCompletionSource(schema)], icons: false }),
        keymap.of([...completionKeymap, ...indentKeys, ...defaultKeymap, ...historyKeymap]),
        EditorState.tabSize.of(2),
        EditorView.contentAttributes.of({
          'aria-label': 'Scenario, YAML',
          'aria-description': 'Tab leaves the editor; Control and ] indents; Control and Space shows completions',
          tabindex: '0',
        }),
        EditorView.updateListener.of((update) => {
          if (update.docChanged) onChange(update.state.doc.toString());
        }),
        theme,
      ],
    }),
  });
  return {
    // Exclude from the undo history, or undo would empty the editor.
    setText: (text: string): void =>
      view.dispatch({ changes: { from: 0, to: view.state.doc.length, insert: text }, annotations: Transaction.addToHistory.of(false) }),
    /** Applies a change that the user can undo, and scrolls to it. */
    edit(change: (text: string) => string): void {
      const before = view.state.doc.toString();
      const after = change(before);
      let from = 0;
      while (from < before.length && before[from] === after[from]) from += 1;
      view.dispatch({ changes: { from, to: before.length, insert: after.slice(from) }, selection: { anchor: from }, scrollIntoView: true });
    },
    setProblems: (problems: readonly ProblemView[]): void =>
      view.dispatch(
        setDiagnostics(
          view.state,
          problems.map((problem) => toDiagnostic(view.state, problem)),
        ),
      ),
    goTo(line: number, column: number): void {
      const docLine = view.state.doc.line(Math.min(view.state.doc.lines, Math.max(1, line)));
      view.dispatch({ selection: { anchor: Math.min(docLine.to, docLine.from + Math.max(0, column - 1)) }, scrollIntoView: true });
      view.focus();
    },
    destroy: (): void => view.destroy(),
  };
}
