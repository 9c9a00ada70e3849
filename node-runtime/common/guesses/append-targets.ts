// Guesses from a command's text to which files it appends.
import path from 'node:path';
import { LOG_NAMES } from './file-names.ts';

const REDIRECTION = /(\d?)(>>?)\s*((?:'[^']*'|"[^"]*"|[^\s;&|<>()'"])+)/g;
const IN_HIDDEN_DIRECTORY = /(?:^|\/)\.[^./][^/]*\//;

/**
 * `errors` take its stderr, and must not keep a lost job from being repeated. `results` stand in for the file server's
 * record if the job stays at home, where a repeat would otherwise double their lines.
 */
export function appendTargets(command: string): { readonly errors: string[]; readonly results: string[] } {
  const all = [...command.matchAll(REDIRECTION)].map(([, fd, arrow, word = '']) => ({
    fd,
    arrow,
    file: word.replaceAll(/['"]/g, ''),
  }));
  const targets = all.filter(({ file }) => all.find((first) => first.file === file)?.arrow === '>>');
  const isHarmless = (file: string): boolean =>
    file.startsWith('/dev/') ||
    IN_HIDDEN_DIRECTORY.test(file) ||
    LOG_NAMES.some((pattern) =>
      new RegExp(`^${pattern.replace('.', '\\.').replace('*', '.*')}$`).test(path.basename(file)),
    );
  return {
    errors: targets
      .filter(({ file }) => all.every((each) => each.file !== file || each.fd === '2'))
      .map(({ file }) => file),
    results: targets.filter(({ fd, file }) => fd !== '2' && !isHarmless(file)).map(({ file }) => file),
  };
}
