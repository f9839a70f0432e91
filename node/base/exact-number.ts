// Marks integers that are too large for a double, so that their digits pass unchanged from YAML into a JSON body.

/** Marks a string in a JSON value as the digits of a number that JavaScript would round. */
export const EXACT_NUMBER_PREFIX = '\ue000';

export const exactNumber = (digits: string): string => EXACT_NUMBER_PREFIX + digits;
