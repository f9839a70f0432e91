// Combinators for validating decoded wire data. A shape is a predicate that accepts exactly one structure: a missing or
// extra key, a fraction instead of an integer, or one byte too many is rejected, because all nodes must agree on
// whether the same bytes are valid. `fields` is typed by the message that it checks, so a field added to messages.ts
// does not compile until it has a shape.

export type Shape = (value: unknown) => boolean;

/** A string of at most `lengthMax` UTF-16 code units. */
export const textOf =
  (lengthMax: number): Shape =>
  (value) =>
    typeof value === 'string' && value.length <= lengthMax;

export const bytesOf =
  (bytesMin: number, bytesMax: number): Shape =>
  (value) =>
    value instanceof Uint8Array && value.byteLength >= bytesMin && value.byteLength <= bytesMax;

export const integerOf =
  (min: number, max: number): Shape =>
  (value) =>
    Number.isSafeInteger(value) && (value as number) >= min && (value as number) <= max;

/** DAG-CBOR has neither NaN nor infinities. This also rejects them in locally built values. */
export const numberShape: Shape = (value) => Number.isFinite(value);
export const flagShape: Shape = (value) => typeof value === 'boolean';
export const nullShape: Shape = (value) => value === null;

export const nullOr =
  (shape: Shape): Shape =>
  (value) =>
    value === null || shape(value);

export const eitherOf =
  (...shapes: readonly Shape[]): Shape =>
  (value) =>
    shapes.some((shape) => shape(value));

export const oneOf = (...literals: readonly (string | number)[]): Shape => {
  const allowed = new Set<unknown>(literals);
  return (value) => allowed.has(value);
};

export const listShape =
  (shape: Shape, countMax: number): Shape =>
  (value) =>
    Array.isArray(value) && value.length <= countMax && value.every(shape);

/** A map with arbitrary keys except __proto__, which would change the prototype of a key-by-key copy. */
export const recordOf =
  (shape: Shape, keysMax: number): Shape =>
  (value) => {
    if (!isPlainObject(value) || Object.hasOwn(value, '__proto__')) return false;
    const values = Object.values(value);
    return values.length <= keysMax && values.every(shape);
  };

const optionalShapes = new WeakSet<Shape>();

/** Marks a key of `fields` as optional. Used for keys added after version 1, so that messages without them keep their encoding. */
export function optionalShape(shape: Shape): Shape {
  const wrapper: Shape = (value) => shape(value);
  optionalShapes.add(wrapper);
  return wrapper;
}

/** An array with these elements, of which `optional` ones may be absent. */
export const tupleOf =
  (shapes: readonly Shape[]): Shape =>
  (value) =>
    Array.isArray(value) &&
    value.length <= shapes.length &&
    shapes.every((shape, index) => (value[index] === undefined && optionalShapes.has(shape)) || shape(value[index]));

/** An object with exactly these keys. */
export function fields<T>(shapes: { readonly [K in keyof T]-?: Shape }): Shape {
  const expected = Object.entries<Shape>(shapes);
  const requiredCount = expected.filter(([, shape]) => !optionalShapes.has(shape)).length;
  return (value) => {
    if (!isPlainObject(value)) return false;
    let count = 0;
    for (const _key in value) count += 1;
    if (count < requiredCount || count > expected.length) return false;
    let matchedCount = 0;
    for (const [key, shape] of expected) {
      const isPresent = Object.hasOwn(value, key);
      if (isPresent ? !shape(value[key]) : !optionalShapes.has(shape)) return false;
      if (isPresent) matchedCount += 1;
    }
    return matchedCount === count;
  };
}

/** Any plain data up to the given nesting depth, for content that another module interprets. */
export function dataOf(depthMax: number): Shape {
  const scalar = eitherOf(nullShape, flagShape, numberShape, textOf(64 * 1024), bytesOf(0, 64 * 1024));
  if (depthMax === 0) return scalar;
  const inner = dataOf(depthMax - 1);
  return eitherOf(scalar, listShape(inner, 10_000), recordOf(inner, 10_000));
}

function isPlainObject(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && Object.getPrototypeOf(value) === Object.prototype;
}
