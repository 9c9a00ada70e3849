// Adapts the command lines in messages to the way the user invoked plumpos, so that they can be pasted.
import path from 'node:path';
import { shellWord } from '../base/shell-word.ts';

type Environment = Readonly<Record<string, string | undefined>>;

/** Returns the shell-quoted name by which the user invoked us. A checkout's launcher passes it in PLUMPOS_CALLED. */
function calledAs(env: Environment): string {
  const called = env['PLUMPOS_CALLED'];
  if (!called || (env['PATH'] ?? '').split(':').includes(path.dirname(called))) return 'plumpos';
  return shellWord(called);
}

/** Rewrites each `plumpos …` in a message to that name, except after `-- `, where it runs on another machine. */
export function pasteable(text: string, env: Environment): string {
  if (!env['PLUMPOS_CALLED']) return text;
  return text.replaceAll(/(?<![\w./-]|-- )(?:\.\/)?plumpos (?=[a-z])/g, () => `${calledAs(env)} `);
}
