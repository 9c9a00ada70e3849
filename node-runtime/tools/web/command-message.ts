// Turns what a command has printed to its stderr into a message for the page.

/** Leaves out the command's name, the error's code and the pointer to `--help`. */
export function commandMessage(stderr: string): string {
  const lines = stderr.split('\n').map((line) =>
    line
      .replace(/^plumpos[\w ]*: /, '')
      .replace(/ \(PLUMP_\w+\)$/, '')
      .trim(),
  );
  return lines.filter((line) => line !== '' && !line.endsWith(' --help')).join('; ');
}
