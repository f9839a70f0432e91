// Remembers how the user spelled header names. The client compares names in lowercase, but some HTTP/1.1 servers accept
// only the usual spelling of a name such as SOAPAction.

/** Maps a lowercase name to its spelling. */
export type HeaderSpellings = ReadonlyMap<string, string>;

/** Returns `inherited` itself if all names are in lowercase. */
export function spellingsOf(names: readonly string[], inherited?: HeaderSpellings): HeaderSpellings | undefined {
  let spellings: Map<string, string> | undefined;
  for (const name of names) {
    const lowercase = name.toLowerCase();
    if (name === lowercase) continue;
    spellings ??= new Map(inherited);
    spellings.set(lowercase, name);
  }
  return spellings ?? inherited;
}
