// Refuses a list of `plumpos confine` that home's mounts would turn into a wrong result.
import path from 'node:path';
import { textOf } from '../../../common/base/byte-text.ts';
import { PlumpError } from '../../../common/base/errors.ts';
import { isWithin } from '../../../common/base/is-within.ts';
import { deepestMount, type RootedMount } from './bind-mounts.ts';
import type { Rule } from './grant-rules.ts';

/** @param rules they include the mount points below the listed paths @throws PlumpError PLUMP_REFUSED */
export function checkListedDisks(rules: readonly Rule[], table: readonly RootedMount[]): void {
  const listed = rules.flatMap((rule) => {
    const mount = ['write', 'read'].includes(rule.kind) ? deepestMount(table, rule.path) : undefined;
    return mount === undefined
      ? []
      : { ...rule, mount, inner: path.join(mount.root, path.relative(mount.path, rule.path)) };
  });
  // Landlock refuses eCryptfs the directory below it, and the server would not learn of that.
  const encrypted = listed.find(({ mount }) => mount.type === 'ecryptfs');
  if (encrypted !== undefined)
    throw refusal(
      `${textOf(encrypted.path)} is on eCryptfs, where a confined job would find no files`,
      'list a directory on another disk',
    );
  // Each path has a volume of its own, so `cp` would not recognise one file, and would empty it.
  for (const inside of listed)
    for (const outside of listed) {
      const isPair = inside.mount.device === outside.mount.device && [inside.kind, outside.kind].includes('write');
      if (!isPair || !isWithin(inside.inner, outside.inner)) continue;
      const alias = path.join(outside.path, path.relative(outside.inner, inside.inner));
      if (alias !== inside.path && deepestMount(table, alias) === outside.mount)
        throw refusal(
          `${textOf(inside.path)} and ${textOf(alias)} are the same directory`,
          'remove one of the two from your list, or unmount it',
        );
    }
}

function refusal(reason: string, hint: string): PlumpError {
  return new PlumpError('PLUMP_REFUSED', `your jobs cannot be confined with this list: ${reason}`, { hint });
}
