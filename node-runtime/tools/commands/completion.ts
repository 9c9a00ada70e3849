// `plumpos completion bash` prints the completion script.
import { completionScript } from '../../common/cli/completion.ts';
import { EXIT, PlumpError } from '../../common/base/errors.ts';
import { defineVerb } from '../../common/cli/verb.ts';

export const completionVerb = defineVerb({
  name: 'completion',
  group: 'Help',
  summary: 'print a bash completion script for commands, options and members',
  words: 'bash',
  maxWords: 1,
  details: 'Joining installs it in /usr/local/share/bash-completion. Elsewhere, add the example line to ~/.bashrc.',
  examples: ['source <(plumpos completion bash)'],
  options: {},
  run: async ({ positionals, io, program }) => {
    if (positionals[0] !== 'bash') throw new PlumpError('PLUMP_USAGE', "completion takes 'bash'");
    io.out(completionScript(program));
    return EXIT.done;
  },
});
