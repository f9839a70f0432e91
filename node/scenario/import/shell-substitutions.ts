// Extracts command substitutions, $(...) and `...`, from a shell script. They can contain line breaks, quotes and other
// substitutions, so they are removed before the surrounding words are parsed. A pipeline that filters curl's output
// becomes a capture: TOKEN=$(curl ... | jq -r .access_token).

import { parseJsonPath } from '../../base/json-path.ts';

/** Maximum nesting depth. */
const DEPTH_MAX = 20;

/** Returns the index after the quote or substitution that starts at `from`, or null if it is unterminated. */
function endOf(text: string, from: number, depth = 0): number | null {
  const [open = ''] = /^(?:\$?'|"|`|\$?\()/.exec(text.slice(from, from + 2)) ?? [];
  const close = open.endsWith('(') ? ')' : open.slice(-1);
  if (depth > DEPTH_MAX) return null;
  for (let at = from + open.length; at < text.length; at++) {
    const character = text[at] as string;
    if (character === close) return at + 1;
    if (open === "'") continue;
    if (character === '\\') at++;
    else if (open === "$'" || open === '`') continue;
    else if (character === '`' || text.startsWith('$(', at) || (close === ')' && /["'(]/.test(character))) {
      const end = endOf(text, at, depth + 1);
      if (end === null) return null;
      at = end - 1;
    }
  }
  return null;
}

export interface ShellSubstitution {
  readonly command: string;
  /** The variable that it is assigned to, or '' if it is used inside a command. */
  readonly name: string;
}

/** `placeholderOf` returns the text that replaces each substitution. */
export function replaceSubstitutions(script: string, placeholderOf: (substitution: ShellSubstitution) => string): string {
  if (!/`|\$\(/.test(script)) return script;
  const parts: string[] = [];
  /** Start of the text that has not been copied yet. */
  let from = 0;
  let isInDouble = false;
  for (let at = 0; at < script.length; at++) {
    const character = script[at] as string;
    if (character === '\\') at++;
    else if (character === '"') isInDouble = !isInDouble;
    else if (!isInDouble && character === '#' && /^\s?$/.test(script[at - 1] ?? '')) at = endOfLine(script, at);
    else if (!isInDouble && (character === "'" || script.startsWith("$'", at))) at = (endOf(script, at) ?? script.length) - 1;
    else if (character === '`' || script.startsWith('$(', at)) {
      const end = endOf(script, at);
      if (end === null) break;
      const [, name = ''] = /(?:^|[\s;])([A-Za-z_]\w*)="?$/.exec(script.slice(Math.max(0, at - 100), at)) ?? [];
      parts.push(script.slice(from, at), placeholderOf({ command: script.slice(at + (character === '`' ? 1 : 2), end - 1), name }));
      from = end;
      at = end - 1;
    }
  }
  return parts.join('') + script.slice(from);
}

export function endOfLine(text: string, from: number): number {
  const end = text.indexOf('\n', from);
  return end < 0 ? text.length : end;
}

/** JSON access in other languages: ['a'], ["b"], [0], .get('c'). */
const KEYS = /\[\s*(?:(['"])([\w-]+)\1|(\d+))\s*\]|\.get\(\s*(['"])([\w-]+)\4/g;

/** Returns the capture that corresponds to the pipeline after curl, or null if it cannot be determined. */
export function captureOfPipeline(pipeline: readonly (readonly string[])[]): string | { readonly text: true } | null {
  const [[program = '', ...words] = [], ...others] = pipeline;
  if (program === '') return { text: true };
  // These programs change only the formatting.
  if (/^(tr|cat|tee|head|tail|xargs|echo)$/.test(program)) return captureOfPipeline(others);
  const path = /(^|\/)jq$/.test(program)
    ? words.find((word) => word.startsWith('.'))?.replaceAll('.[', '[')
    : [...words.join(' ').matchAll(KEYS)]
        .map(([, , key, index, , getKey]) => (index === undefined ? `["${key ?? getKey}"]` : `[${index}]`))
        .join('');
  if (path === undefined || path === '' || path === '.') return null;
  return parseJsonPath(`$${path}`) === undefined ? null : `$${path}`;
}
