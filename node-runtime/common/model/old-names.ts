// The names of the openMosix tools that `plumpos` also answers to.

/** Each is a link on a member's PATH. A test checks that this list matches the aliases of the commands. */
export const OLD_NAMES = [
  'showmap',
  'setpe',
  'mosrun',
  'runon',
  'runhome',
  'nomig',
  'cpujob',
  'iojob',
  'nodecay',
  'slowdecay',
  'fastdecay',
  'migrate',
  'mosctl',
  'mps',
  'mtop',
  'mosmon',
  'tune',
] as const;
