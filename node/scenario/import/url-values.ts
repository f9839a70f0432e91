// Finds the values inside a URL that a response contains: the segments of its path, and the parameters of its query and
// fragment. Each comes with a regular expression that finds its counterpart in a replay.

import { decodeOrKeep } from '../../base/percent-decode.ts';
import { escapeRegex, subjectOf } from './value-shapes.ts';

export interface UrlValue {
  readonly value: string;
  /** The value as the URL encodes it. */
  readonly written: string;
  readonly name: string;
  readonly subject: string;
  readonly source: 'segment' | 'parameter';
  /** Returns alternatives, the most tolerant first. `end` is the pattern of what follows the path. */
  readonly patterns: (isVariable: (segment: string) => boolean, end: string) => string[];
}

const SEGMENT = `[^/?#"']+`;
const PARAMETER = `[^&#"']+`;
/** Each pattern describes its neighbors, so the work grows with the square of this number. */
const PARTS_MAX = 40;

export const isUrl = (text: string): boolean => /^(\/|(https?|wss?):\/\/)\S*$/i.test(text);

export function* urlValuesOf(url: string): Generator<UrlValue> {
  const [, path = '', query = ''] = /^(?:(?:\w+:)?\/\/[^/?#]*)?([^?#]*)(.*)$/s.exec(url) ?? [];
  const segments = path.split('/', PARTS_MAX);
  for (const [index, written] of segments.entries()) {
    if (written === '') continue;
    const previous = segments[index - 1] ?? '';
    const patterns: UrlValue['patterns'] = (isVariable, end) => {
      const parts = segments.map((segment) => (isVariable(decodeOrKeep(segment)) ? SEGMENT : escapeRegex(segment)));
      parts[index] = /^\d{1,7}$/.test(written) ? '(\\d+)' : `(${SEGMENT})`;
      return [(index > 1 ? ['', ...parts.slice(index - 1)] : parts).join('/') + end];
    };
    const name = /^[a-z_-]+$/i.test(previous) ? `${previous}_id` : 'id';
    yield { value: decodeOrKeep(written), written, name, subject: subjectOf(previous), source: 'segment', patterns };
  }
  const parameters = [...query.matchAll(/[?&#](?:amp;|#0?38;)?([^?&#=]+)=([^&#]*)/g).take(PARTS_MAX)];
  for (const [index, [, name = '', written = '']] of parameters.entries()) {
    if (written === '') continue;
    const patterns: UrlValue['patterns'] = (isVariable) => {
      const own = `[?&#;]${escapeRegex(name)}=(${PARAMETER})`;
      const preceding = [segments.at(-1) ?? '', ...parameters.slice(0, index).map(([, , text = '']) => text)];
      const landmark = preceding.findLast((text) => /^[a-z._-]+$/.test(text) && !isVariable(text));
      return landmark === undefined ? [own] : [own, `${escapeRegex(landmark)}[^"'\\s]*?${own}`];
    };
    yield { value: decodeOrKeep(written), written, name, subject: subjectOf(name), source: 'parameter', patterns };
  }
}
