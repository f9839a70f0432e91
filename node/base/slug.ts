// Derives scenario and group names from other text, such as a host, a path or a file name.

/** Reduces text to letters, digits, _ and -, as scenario and group names require. The result may be empty. */
export const slugify = (text: string): string => text.replace(/[^\w-]+/g, '-').replace(/^-+|-+$/g, '');

/** Returns a file name without its folders and extension. */
export const stemOf = (path: string): string => path.replace(/^.*\//s, '').replace(/\.\w+$/, '');
