// Builders for writing ASN.1 types (ITU-T X.680) as plain data, with the TypeScript types of their values. A definition
// is cheap to load, because codec.ts compiles it on first use. Automatic tagging is assumed, so fields and alternatives
// must be listed in wire order.
//
//   Point ::= SEQUENCE { x INTEGER (0..255), tag OCTET STRING OPTIONAL, ..., shown BOOLEAN, style Style OPTIONAL }
//   const Point = sequence({ x: integer(0, 255), tag: optional(octets()) }, { shown: BOOLEAN, style: OPAQUE });

/** A value or size constraint. An open end is infinite. */
export interface AsnRange {
  readonly min: number;
  readonly max: number;
  readonly isExtensible?: boolean;
}

export type AsnDescriptor =
  | { readonly kind: 'null' | 'boolean' | 'oid' | 'opaque' | 'unsupported' }
  | { readonly kind: 'integer' | 'octets' | 'bits'; readonly range: AsnRange }
  | { readonly kind: 'text'; readonly range: AsnRange; readonly codeMax: number; readonly alphabet?: string }
  | { readonly kind: 'list'; readonly range: AsnRange; readonly item: AsnType }
  | { readonly kind: 'sequence' | 'choice'; readonly root: AsnFields; readonly additions?: AsnFields }
  | { readonly kind: 'open'; readonly inner: AsnType }
  | { readonly kind: 'recursive'; readonly resolve: () => AsnType };

export interface AsnType<Value = unknown> {
  readonly shape: AsnDescriptor;
  /** Exists only for type inference, never at run time. */
  readonly valueType?: readonly [Value];
}

export interface AsnOptional<Value = unknown> extends AsnType<Value> {
  readonly isOptional: true;
}

export type ValueOf<T extends AsnType> = NonNullable<T['valueType']>[0];
export type AsnFields = Readonly<Record<string, AsnType | AsnOptional>>;

/** The first bit is the most significant bit of the first byte. */
export interface BitString {
  readonly bytes: Uint8Array;
  readonly bitCount: number;
}

/** An extension addition from a later version: its index after the `...`, and its encoding. */
export interface UnknownExtension {
  readonly index: number;
  readonly bytes: Uint8Array;
}

/** Stored with a sequence whose sender has more or fewer additions than the local definition, so that it re-encodes identically. */
export interface OtherVersion {
  readonly additionCount: number;
  readonly unknown: readonly UnknownExtension[];
}

type OptionalNames<F> = { [Name in keyof F]: F[Name] extends { isOptional: true } ? Name : never }[keyof F];
type PartialValues<F extends AsnFields> = { [Name in keyof F]?: ValueOf<F[Name]> };
type NoAdditions = Record<never, AsnType>;

export type SequenceValue<Root extends AsnFields, Added extends AsnFields> = {
  [Name in Exclude<keyof Root, OptionalNames<Root>>]: ValueOf<Root[Name]>;
} & { [Name in OptionalNames<Root>]?: ValueOf<Root[Name]> } & PartialValues<Added> & { otherVersion?: OtherVersion };

/** Exactly one key is set. Test a NULL alternative with `!== undefined`, because its value is `null`. */
export type ChoiceValue<All extends AsnFields> = PartialValues<All> & { unknownExtension?: UnknownExtension };

export const NULL: AsnType<null> = { shape: { kind: 'null' } };
export const BOOLEAN: AsnType<boolean> = { shape: { kind: 'boolean' } };
/** OBJECT IDENTIFIER in dotted form, such as `0.0.8.245.0.15`. */
export const OID: AsnType<string> = { shape: { kind: 'oid' } };
/** An extension addition or `open` content that is not decoded. Its value is its encoding. */
export const OPAQUE: AsnType<Uint8Array> = { shape: { kind: 'opaque' } };
/** A placeholder for a root alternative or optional field that is not defined. A message that contains it is rejected. */
export const UNSUPPORTED: AsnType<never> = { shape: { kind: 'unsupported' } };

/** With no argument, any size. With one, exactly that size. */
const size = (min?: number, max?: number): AsnRange => ({ min: min ?? 0, max: max ?? min ?? Infinity });

export const integer = (min = -Infinity, max = Infinity): AsnType<number> => ({ shape: { kind: 'integer', range: { min, max } } });
export const octets = (min?: number, max?: number): AsnType<Uint8Array> => ({ shape: { kind: 'octets', range: size(min, max) } });
export const bits = (min?: number, max?: number): AsnType<BitString> => ({ shape: { kind: 'bits', range: size(min, max) } });

const text = (range: AsnRange, codeMax: number, alphabet?: string): AsnType<string> => ({
  shape: { kind: 'text', range, codeMax, alphabet },
});

/** `alphabet` is the FROM constraint, in any order. */
export const ia5String = (min?: number, max?: number, alphabet?: string): AsnType<string> => text(size(min, max), 0x7f, alphabet);
export const bmpString = (min?: number, max?: number): AsnType<string> => text(size(min, max), 0xffff);
/** Decoded as Latin-1. Its constraints are not PER-visible. */
export const GENERAL_STRING: AsnType<string> = text(size(), 0xff);

/** SEQUENCE OF and SET OF. */
export function listOf<Value>(item: AsnType<Value>, min?: number, max?: number): AsnType<readonly Value[]> {
  return { shape: { kind: 'list', range: size(min, max), item } };
}

/** A range or size with `, ...`: `extensible(integer(1, 32768))`. */
export function extensible<Value>(type: AsnType<Value>): AsnType<Value> {
  const { shape: descriptor } = type;
  return 'range' in descriptor ? { shape: { ...descriptor, range: { ...descriptor.range, isExtensible: true } } } : type;
}

export const optional = <Value>(type: AsnType<Value>): AsnOptional<Value> => ({ shape: type.shape, isOptional: true });

/**
 * `additions` has the fields after the `...`, or is `{}` if there are none. All additions are optional, because older
 * senders lack them, but a sender must include those that its declared version requires. The definition may end after
 * the last one used.
 */
export function sequence<Root extends AsnFields, Added extends AsnFields = NoAdditions>(
  root: Root,
  additions?: Added,
): AsnType<SequenceValue<Root, Added>> {
  return { shape: { kind: 'sequence', root, additions } };
}

/** `additions` is as in `sequence`. */
export function choice<Root extends AsnFields, Added extends AsnFields = NoAdditions>(
  root: Root,
  additions?: Added,
): AsnType<ChoiceValue<Root & Added>> {
  return { shape: { kind: 'choice', root, additions } };
}

/** Declares consecutive fields of one type: `choice(each(NULL, 'strict', 'loose'), {})`, or spread among other fields. */
export function each<T extends AsnType, const Name extends string>(type: T, ...names: Name[]): Record<Name, T> {
  const fields = {} as Record<Name, T>;
  for (const name of names) fields[name] = type;
  return fields;
}

/** An open type (TYPE-IDENTIFIER.&Type). An OCTET STRING that contains an encoding has the same wire format. */
export const open = <Value>(inner: AsnType<Value>): AsnType<Value> => ({ shape: { kind: 'open', inner } });

/** For a type that contains itself or is defined later: `recursive((): AsnType<Tree> => Tree)`. */
export const recursive = <Value>(resolve: () => AsnType<Value>): AsnType<Value> => ({ shape: { kind: 'recursive', resolve } });
