// Finds the links that a package's install script would create with update-alternatives(1), without running it.
import path from 'node:path';
import { mergedPath } from '../plan/merged-usr.ts';

/** Returns each link's target by the link's path, both relative to `/`. Calls that use variables are not understood. */
export function alternativeLinks(script: string): Map<string, string> {
  const calls = script.replaceAll('\\\n', ' ').match(/^[^#\n]*update-alternatives\s.*/gm) ?? [];
  const triples = calls.flatMap((call) => [
    ...call.matchAll(/--(?:install|slave)\s+\/([\w./+-]+)\s+\S+\s+\/([\w./+-]+)(?=\s|$)/g),
  ]);
  return new Map(triples.map(([, link = '', target = '']) => [mergedPath(link), mergedPath(target)]));
}

/** OpenJDK's install scripts use variables to link each program of the JVM. This returns the same links. */
export function javaLinks(files: Iterable<string>): Map<string, string> {
  const programs = [...files].filter((file) => /^usr\/lib\/jvm\/[^/]+\/bin\/[^/]+$/.test(file));
  return new Map(programs.map((file) => [`usr/bin/${path.posix.basename(file)}`, file]));
}
