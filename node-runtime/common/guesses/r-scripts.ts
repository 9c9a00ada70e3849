// R keeps its script open without O_CLOEXEC, so the workers of mclapply and makeCluster inherit it. They never use it.
// Without this guess, the shared descriptor would keep every worker from being captured.
import path from 'node:path';

export const R_PROGRAM = 'R';
/** `R -e` writes its expressions to a file that it names after its PID, and deletes at once. */
const EXPRESSIONS = /^Rscript([0-9a-f]+)\.\w+ \(deleted\)$/;

/** Whether this process of R reads its program from the file. */
export function isScriptOfR(
  file: string,
  { pid, argv }: { readonly pid: number; readonly argv: readonly string[] },
): boolean {
  const name = path.basename(file);
  const scripts = argv.flatMap((word, index) =>
    argv[index - 1] === '-f' ? word : (/^--file=(.+)/s.exec(word)?.[1] ?? []),
  );
  // R's shell script replaces the spaces in a name.
  const isNamed = scripts.some((script) => path.basename(script.replaceAll('~+~', ' ')) === name);
  return isNamed || EXPRESSIONS.exec(name)?.[1] === pid.toString(16);
}
