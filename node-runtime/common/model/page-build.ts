// How esbuild builds the page of `plumpos web`. The builder and a checkout's `plumpos web` both use this.
import type { BuildOptions, OutputFile } from 'esbuild';

/** The text of each file of the page, by name. */
export type PageFiles = Readonly<Record<string, string>>;

/** @param root the repository */
export function pageBuildOptions(root: string) {
  return {
    absWorkingDir: root,
    entryPoints: ['index.html', 'page.tsx', 'page.css', 'icon.svg'].map(
      (name) => `node-runtime/tools/web/page/${name}`,
    ),
    loader: { '.html': 'copy', '.svg': 'copy' },
    outdir: 'page',
    write: false,
    bundle: true,
    minify: true,
    format: 'esm',
    target: ['chrome123', 'firefox128', 'safari18'],
    tsconfigRaw: { compilerOptions: { jsx: 'react-jsx', jsxImportSource: 'preact' } },
    metafile: true,
    logLevel: 'silent',
  } satisfies BuildOptions;
}

export function pageFilesIn(outputs: readonly OutputFile[]): PageFiles {
  return Object.fromEntries(outputs.map(({ path, text }) => [path.slice(path.lastIndexOf('/') + 1), text]));
}
