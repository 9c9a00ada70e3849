// Finds the links that a package's install script would create with update-alternatives(1), without running it.
import { mergedPath } from '../plan/merged-usr.ts';

/** Returns each link's target by the link's path, both relative to `/`. Calls that use variables are not understood. */
export function alternativeLinks(script: string): Map<string, string> {
  const calls = script.replaceAll('\\\n', ' ').match(/^[^#\n]*update-alternatives\s.*/gm) ?? [];
  const triples = calls.flatMap((call) => [
    ...call.matchAll(/--(?:install|slave)\s+\/([\w./+-]+)\s+\S+\s+\/([\w./+-]+)(?=\s|$)/g),
  ]);
  return new Map(triples.map(([, link = '', target = '']) => [mergedPath(link), mergedPath(target)]));
}
