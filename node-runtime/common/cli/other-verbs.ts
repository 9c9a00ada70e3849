// The command names of a checkout's two programs. They share the configuration file, so each must know the other's.

/** The commands of the program that runs on a workstation. */
export const WORKSTATION_VERBS = [
  'build',
  'package',
  ...['add', 'list', 'remove'].map((verb) => `package ${verb}`),
  'release',
  'boot',
  'lab',
  ...[
    'up',
    'add',
    'list',
    'exec',
    'copy',
    'console',
    'cut',
    'mend',
    'kill',
    'off',
    'start',
    'speed',
    'link',
    'down',
  ].map((verb) => `lab ${verb}`),
  'check',
  'test',
  'bench',
  'soak',
];

/** The commands of the program that runs on members. */
export const MEMBER_VERBS = [
  ...`run sh rsh all batch sweeps ps auto history mark web top migrate checkpoint resume kill stop cont renice wait forget
  lock unlock mask ctl tune nodes mon showmap map share mounts confine status events join leave key inspect serve admit off reboot wake
  console prove stress sim completion man`.split(/\s+/),
  ...['output', 'wait', 'cancel', 'remove', 'retry', 'show', 'pause', 'continue', 'throttle', 'kill'].map(
    (verb) => `sweeps ${verb}`,
  ),
];
