// Provides the files of the page: built into the head's bundle, or built on demand in a checkout.
import path from 'node:path';
import { pageBuildOptions, type PageFiles, pageFilesIn } from '../../common/model/page-build.ts';

/** The builder replaces this name with the files. */
declare const PLUMPOS_PAGE: PageFiles | undefined;

export async function pageFiles(): Promise<PageFiles> {
  if (typeof PLUMPOS_PAGE !== 'undefined') return PLUMPOS_PAGE;
  const { build } = await import('esbuild');
  return pageFilesIn((await build(pageBuildOptions(path.resolve(import.meta.dirname, '../../..')))).outputFiles);
}
