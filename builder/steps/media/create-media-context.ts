// Derives the context of a media step from the context of the build.
import { type BuildContext, made } from '../build-context.ts';
import type { MediaContext } from './media-context.ts';

export function createMediaContext(context: BuildContext, folder: string): MediaContext {
  const { plan, signal } = context;
  const tools = { tools: made(context, 'tools'), signed: context.signed, arch: plan.options.arch };
  return { ...tools, signal, folder, epoch: plan.list.epoch, compress: plan.options.compress };
}
