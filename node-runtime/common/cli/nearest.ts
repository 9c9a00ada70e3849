// Suggests a correction for a mistyped name.

/** Returns the name that is most similar to `word`, or undefined if none is close. */
export function nearest(word: string, names: readonly string[]): string | undefined {
  const maxDistance = Math.max(2, Math.floor(word.length / 3));
  const [best] = names
    .map((name) => ({ name, away: distance(word, name) }))
    .filter(({ name, away }) => away <= maxDistance || name.startsWith(word))
    .toSorted((a, b) => a.away - b.away);
  return best?.name;
}

/** The Levenshtein distance. */
function distance(a: string, b: string): number {
  let row = Array.from({ length: b.length + 1 }, (_, j) => j);
  for (let i = 1; i <= a.length; i++) {
    const next = [i];
    for (let j = 1; j <= b.length; j++)
      next.push(
        Math.min((row[j] ?? 0) + 1, (next[j - 1] ?? 0) + 1, (row[j - 1] ?? 0) + (a[i - 1] === b[j - 1] ? 0 : 1)),
      );
    row = next;
  }
  return row[b.length] ?? 0;
}
