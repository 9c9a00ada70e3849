// `plumpos man` prints the manual page plumpos(1).
import { EXIT } from '../../common/base/errors.ts';
import { manPage } from '../../common/cli/man-page.ts';
import { defineVerb } from '../../common/cli/verb.ts';

export const manVerb = defineVerb({
  name: 'man',
  group: 'Help',
  summary: 'print the manual page for all commands, in roff format',
  details: "Joining installs the page, so 'man plumpos' works on a head.",
  examples: ['plumpos man | man -l -'],
  options: {},
  run: async ({ io, program }) => {
    io.out(manPage(program));
    return EXIT.done;
  },
});
