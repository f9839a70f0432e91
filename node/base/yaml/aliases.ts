// Expands the aliases (`*name`) and merge keys (`<<`, yaml.org/type/merge.html) of a YAML document. The `yaml` library
// limits how often an anchor is used, which rejects ordinary files. This module limits the expanded size instead.

import { type Document, isAlias, isMap, isNode, isScalar, isSeq, type Node, type Pair, parseDocument, type YAMLMap } from 'yaml';

/** Limits of the expanded document, so that a few lines cannot become gigabytes. Keys, scalars, maps and lists are values. */
const VALUES_MAX = 1_000_000;
const TEXT_MIB_MAX = 100;

/** The message never quotes the file, because an unquoted password that begins with `*` is an alias. */
export class AliasError extends Error {
  readonly hint: string;
  /** Position in the text. */
  readonly offset: number;

  constructor(node: unknown, message: string, hint: string) {
    super(message);
    this.hint = hint;
    this.offset = isNode(node) ? (node.range?.[0] ?? 0) : 0;
  }
}

interface Size {
  values: number;
  characters: number;
}

const keyOf = ({ key }: Pair): string => String(isScalar(key) ? key.value : key);
const isMergePair = ({ key }: Pair): boolean => isScalar(key) && key.type === 'PLAIN' && key.source === '<<';

/** The map's own keys take precedence over merged ones, and earlier maps in a list over later ones. */
function applyMergeKeys(map: YAMLMap): void {
  if (!map.items.some(isMergePair)) return;
  const keys = new Set(map.items.filter((pair) => !isMergePair(pair)).map(keyOf));
  map.items = map.items.flatMap((pair) => {
    if (!isMergePair(pair)) return pair;
    return (isSeq(pair.value) ? pair.value.items : [pair.value]).flatMap((source) => {
      if (!isMap(source)) throw new AliasError(pair.key, 'a merge key (<<) needs a map or a list of maps', 'write <<: *name');
      return source.items.filter((merged) => !keys.has(keyOf(merged)) && keys.add(keyOf(merged)));
    });
  });
}

/** Throws an AliasError. The expansions of an anchor share its children, so clone the document before editing it. */
export function expandAliases(document: Document): void {
  /** The size is null inside the anchored node. */
  const anchors = new Map<string, { readonly node: Node; size: Size | null }>();
  const total: Size = { values: 0, characters: 0 };

  const resolve = (alias: Node, name: string): Node => {
    const anchor = anchors.get(name);
    if (anchor === undefined)
      throw new AliasError(alias, 'an alias (*name) has no anchor (&name) above it', 'quote text that begins with *');
    if (anchor.size === null)
      throw new AliasError(alias, 'aliases (*name) cannot be inside their own anchor', 'move the anchor to a smaller part');
    total.values += anchor.size.values;
    total.characters += anchor.size.characters;
    if (total.values > VALUES_MAX || total.characters > TEXT_MIB_MAX * 1024 * 1024) {
      const limit = total.values > VALUES_MAX ? `${VALUES_MAX.toLocaleString('en-US')} values` : `${TEXT_MIB_MAX} MiB of text`;
      throw new AliasError(alias, `the aliases (*name) expand the file to more than ${limit}`, 'repeat less, or move large data to a file');
    }
    return Object.create(Object.getPrototypeOf(anchor.node), {
      ...Object.getOwnPropertyDescriptors(anchor.node),
      range: { value: alias.range, writable: true },
    });
  };

  const expand = (node: unknown): unknown => {
    if (isAlias(node)) return resolve(node, node.source);
    if (!isNode(node)) return node;
    const before = { ...total };
    const anchor = { node, size: null as Size | null };
    if (node.anchor !== undefined) anchors.set(node.anchor, anchor);
    total.values += 1;
    if (isScalar(node)) total.characters += node.source?.length ?? 0;
    else if (isSeq(node)) node.items = node.items.map(expand);
    else if (isMap(node)) {
      for (const pair of node.items) [pair.key, pair.value] = [expand(pair.key), expand(pair.value)];
      applyMergeKeys(node);
    }
    anchor.size = { values: total.values - before.values, characters: total.characters - before.characters };
    return node;
  };

  document.contents = expand(document.contents) as Node | null;
}

/** Parses YAML to plain data. Throws the library's error for invalid syntax, or an AliasError that names the line. */
export function parseYaml(text: string): unknown {
  const document = parseDocument(text);
  if (document.errors[0] !== undefined) throw document.errors[0];
  try {
    expandAliases(document);
  } catch (error) {
    if (error instanceof AliasError) error.message += ` at line ${text.slice(0, error.offset).split('\n').length}`;
    throw error;
  }
  return document.toJS();
}
