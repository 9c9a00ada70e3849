// Programs and filters for checking the output of jobs in the lab.

/** The lines that `plumpos migrate` printed. */
export const withMoves = (lines: readonly string[]) => lines.filter((line) => line.includes(' moved from '));

/** All other lines. */
export const withoutMoves = (lines: readonly string[]) => lines.filter((line) => !line.includes(' moved from '));

/** Counts seconds until the file `over` exists, then prints the total and exits with 9. */
export const COUNTER = "sh -c 'i=0; until [ -e over ]; do echo $((i += 1)); sleep 1; done; echo $i in all; exit 9'";

/** The complete output of {@link COUNTER}, derived from its last line, so that a lost or doubled line shows. */
export function expectedCounterOutput(output: string): string {
  const count = Number(/^(\d+) in all$/m.exec(output)?.[1]);
  return `${Array.from({ length: count }, (_, index) => `${index + 1}\n`).join('')}${count} in all\n`;
}
