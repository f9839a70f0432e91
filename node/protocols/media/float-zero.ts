// The initial value of fields on the packet paths that stay zero for seconds or minutes, and then hold fractions.

/**
 * V8 stores a field that starts as 0 as a small integer. Its first fraction changes the layout of the class, which discards
 * all optimized code that uses the class. That would happen under load, at the first quality interval, freeze or loss.
 * Negative zero is stored as a float from the start. It equals 0 in sums and comparisons, but may be printed with its sign,
 * so it does not suit a value that is reported as it is.
 */
export const FLOAT_ZERO = -0;
