// Masks the credentials that are written in a scenario, for the copies that other people read: the one in the run folder
// and the artifact store, and the one that a read-only console link shows. Everything else keeps its layout.

import { isPair, isScalar, parseDocument, visit } from 'yaml';
import { createRedactor } from '../base/redactor.ts';
import { isSecretName, MASK } from '../base/secrets.ts';
import { parseYamlSource } from '../base/yaml/source-map.ts';
import { findSecrets } from './secrets.ts';

/** `name: value` in text that cannot be parsed, such as a line that is commented out. A reference is not a value. */
const NAMED_VALUE = /(?<![\w-])([\w-]{1,64})(["']?:[ \t]+)(?![ \t]|["']?\$\{|\{)([^\r\n]+)/g;

const maskNamedValues = (text: string): string =>
  text.replace(NAMED_VALUE, (_, name: string, colon: string, rest: string) =>
    isSecretName(name) ? name + colon + MASK : name + colon + rest.replace(/([\w-]{1,64})(["']?:[ \t]+)(?![{[])[^,}]+/g, maskField),
  );
const maskField = (field: string, name: string, colon: string): string => (isSecretName(name) ? name + colon + MASK : field);

/** `given` holds the secret values that do not come from the text. */
export function maskScenario(text: string, given: readonly string[] = []): string {
  const source = parseYamlSource(text, '');
  const values = [...given, ...(source.ok ? findSecrets(source.value.value).values : [])];
  const redactor = createRedactor(values);
  const maskUnparsed = (part: string): string => redactor.text(maskNamedValues(part));
  const document = source.ok ? parseDocument(text, { uniqueKeys: false }) : null;
  if (document === null || document.errors.length > 0) return maskUnparsed(text);
  const maskComments = (part: string): string => part.replace(/#.*/g, maskUnparsed);
  let masked = '';
  let copiedTo = 0;
  visit(document, {
    Scalar(role, { value, range, source: spelling }, ancestors) {
      const [start = 0, end = 0] = range ?? [];
      const plain = typeof value === 'string' ? value : (spelling ?? '');
      const parent = ancestors.at(-1);
      const name = role === 'value' && isPair(parent) && isScalar(parent.key) ? String(parent.key.value) : '';
      // The redactor ignores very short values, and does not know how a number is spelled.
      const isWhole = (name === 'default' || isSecretName(name)) && values.includes(String(value));
      // Of all keys, only the selector of a threshold can quote a request.
      const shown = role === 'key' && !plain.includes('{') ? plain : isWhole ? MASK : redactor.values(plain);
      const written = text.slice(start, end);
      masked += maskComments(text.slice(copiedTo, start));
      masked += shown === plain ? written : JSON.stringify(shown) + (/\s*$/.exec(written)?.[0] ?? '');
      copiedTo = end;
    },
  });
  return masked + maskComments(text.slice(copiedTo));
}
