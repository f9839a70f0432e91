// Marks numbers that a double would round or write differently, so that their text passes unchanged into a JSON body.

/** Marks a string in a JSON value as the digits of a number that JavaScript would round. */
export const EXACT_NUMBER_PREFIX = '\ue000';

export const exactNumber = (digits: string): string => EXACT_NUMBER_PREFIX + digits;
