// `plumpos package`: the parent of the commands that manage the add-ons in packages/list.
import { PlumpError } from '#runtime/common/base/errors.ts';
import { defineVerb } from '#runtime/common/cli/verb.ts';
import { addVerb } from './package/add.ts';
import { listVerb, removeVerb } from './package/list-and-remove.ts';

export const packageVerb = defineVerb({
  name: 'package',
  group: 'On the workstation',
  summary: 'add Debian packages to the image, or list and remove add-ons',
  words: 'VERB …',
  details: 'Jobs need no add-ons, because they use the programs of their home. Add-ons are for the nodes themselves.',
  examples: ['plumpos package add htop', 'plumpos package list', 'plumpos package remove htop'],
  options: {},
  verbs: [addVerb, listVerb, removeVerb],
  run: async () => {
    throw new PlumpError('PLUMP_USAGE', 'package needs add, list or remove', { hint: 'plumpos package add htop' });
  },
});
