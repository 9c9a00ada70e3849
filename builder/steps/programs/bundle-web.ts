// Bundles the server of `plumpos web` with its page. Only heads get this bundle, and only that command loads it.
import path from 'node:path';
import { build, type BuildOptions } from 'esbuild';
import { pageBuildOptions, pageFilesIn } from '#runtime/common/model/page-build.ts';

export const WEB_BUNDLE = 'web.cjs';

/**
 * @param options the options of the other bundles for Node.js.
 * @returns the source files that the bundle contains.
 */
export async function bundleWeb(root: string, out: string, options: BuildOptions): Promise<string[]> {
  const page = await build(pageBuildOptions(root));
  const server = await build({
    ...options,
    entryPoints: ['node-runtime/tools/web/serve.ts'],
    outfile: path.join(out, WEB_BUNDLE),
    // Only a checkout builds the page on demand.
    external: ['esbuild'],
    define: { ...options.define, PLUMPOS_PAGE: JSON.stringify(pageFilesIn(page.outputFiles)) },
    metafile: true,
  });
  return [page, server].flatMap(({ metafile }) => Object.keys(metafile.inputs));
}
