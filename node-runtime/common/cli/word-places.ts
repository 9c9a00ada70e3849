// Derives completion candidates from a command's argument synopsis.

/** The placeholders that the shell can complete, with member names or with programs. */
const OFFERED: Readonly<Record<string, string>> = {
  NODE: '@node',
  LIST: '@node',
  PROGRAM: '@command',
  COMMAND: '@command',
};

/** The candidates for each argument: literal words, `@node` or `@command`. */
export interface WordPlaces {
  /** By position, counted from 1. */
  readonly at: ReadonlyMap<number, readonly string[]>;
  /** For all other positions. */
  readonly rest: readonly string[];
}

/**
 * Parses a synopsis such as `PID NODE|home|best`, `address NIC
 * join CODE` or `[NODE…]`.
 * @param repeats whether `…` means more of the same. It does not if it stands for another program's arguments.
 */
export function wordPlaces(synopsis: string, repeats: boolean): WordPlaces {
  const at = new Map<number, readonly string[]>();
  let rest: readonly string[] = [];
  for (const form of synopsis
    .replaceAll(/[[\]]/g, '')
    .replaceAll(/(?<!\S)--(?!\S)/g, '')
    .split(' | ')) {
    for (const [i, place] of form.trim().split(/\s+/).entries()) {
      const offers = offersFor(place.replace('…', ''));
      if (repeats && place.endsWith('…')) rest = [...rest, ...offers];
      if (offers.length > 0) at.set(i + 1, [...(at.get(i + 1) ?? []), ...offers]);
    }
  }
  return { at, rest };
}

/** Returns the candidates for one argument or option value, such as `show|new`, `NODE|home|best` or `NODE,…`. */
export function offersFor(place: string): string[] {
  const offers = place
    .replace(',…', '')
    .split('|')
    .flatMap((alternative) => (/^[a-z][a-z-]*$/.test(alternative) ? alternative : (OFFERED[alternative] ?? [])));
  return [...new Set(offers)];
}
