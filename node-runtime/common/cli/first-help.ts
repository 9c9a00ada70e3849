// The text of `plumpos --help`, which fits a screen of 80 by 24 characters.

/** In the order of first use. A member's own program has neither `build` nor `boot`. */
const COMMANDS = [
  ['build', 'make the image that the spare PCs boot'],
  ['boot', 'try that image in a virtual PC'],
  ['join', 'make this PC a member of the cluster'],
  ['nodes', 'list the members'],
  ['confine', 'give the other PCs one project, and none of your other files'],
  ['batch', 'run a command once for each argument, on all CPUs'],
  ['sweeps', 'watch and steer the batches that run with --detach'],
  ['run', 'run one program on the best PC, as if it ran here'],
  ['ps', 'list your jobs and where they run'],
  ['migrate', 'move a running program to another PC'],
  ['web', 'show and steer the cluster in a browser'],
  ['status', "show this PC's state, and why it is alone if it is"],
] as const;

const EXAMPLES = [
  'plumpos build',
  'sudo plumpos join',
  "plumpos batch './simulate {} >out.{}' ::: $(seq 200)",
  'plumpos run ./simulate 1',
];

export function firstHelp(canBuild: boolean): string {
  const isShown = (text: string) => canBuild || !/^(plumpos )?(build|boot)$/.test(text);
  return [
    'Usage: plumpos COMMAND [OPTIONS] …',
    '',
    ...COMMANDS.filter(([name]) => isShown(name)).map(([name, text]) => `  ${name.padEnd(8)} ${text}`),
    '',
    'Examples:',
    ...EXAMPLES.filter(isShown).map((example) => `  ${example}`),
    '',
    "'plumpos COMMAND --help' explains one, and 'plumpos help --all' lists all.\n",
  ].join('\n');
}
