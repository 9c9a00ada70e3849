// The obstacles that keep a job from one member.
import type { KindRow } from './kind.ts';

const LIKE_CPU = "choose a member of the same CPU type in 'plumpos nodes'";
const MORE_MEMORY = 'wait until other jobs have ended there, or choose a member with more memory';

/** These hold for all members with one kind of CPU. */
export const CPU_KINDS = {
  'cpu-code': { text: '{finding}, and the CPU of {node} {difference}', remedy: LIKE_CPU },
  'cpu-failed': { text: 'on a CPU like that of {node}, {cause}', remedy: LIKE_CPU },
  'cpu-features': { text: 'the CPU of {node} lacks {features}', remedy: LIKE_CPU },
  'cpu-layout': { text: "the XSAVE layout of {node} ({layout}) differs from the job's ({other})", remedy: LIKE_CPU },
} as const satisfies Record<string, KindRow>;

export const MEMBER_KINDS = {
  ...CPU_KINDS,
  'cpu-failed-in-batch': { text: 'in a job of its batch on a CPU like that of {node}, {cause}', remedy: LIKE_CPU },
  'not-adapted': { text: "it cannot be adapted to the target's CPU: {cause}", passes: 'often', remedy: LIKE_CPU },
  'same-cpu': { text: '--same-cpu: the CPU of {node} {difference}', remedy: LIKE_CPU },
  'isa-level': {
    text: '{path} needs {level}, and the CPU of {node} lacks {features}',
    remedy: 'choose a member with a newer CPU',
  },
  'not-32-bit': {
    text: '{node} is a 32-bit PC, and the program or its interpreter is not a 32-bit one (64-bit or unknown)',
  },
  'not-requested': { text: '{node} is a 32-bit PC, which takes jobs only with --on or --needs' },
  'cpu-level': { text: 'the program needs {level}, and the CPU of {node} is an {other}' },
  cores: { text: 'not enough CPUs on {node}: --cores reserves {wanted}, it has {number}' },
  memory: {
    text: 'not enough memory on {node}: {wanted} MB are wanted, {free} MB are free',
    passes: 'surely',
    remedy: MORE_MEMORY,
  },
  mask: { text: 'its mask ({mask}) keeps it from {node}', remedy: "change it with 'plumpos mask'" },
  closed: { text: '{node} {setting}', remedy: "'plumpos ctl --on NODE' shows that member's settings" },
  'no-criu': { text: '{node} {trouble}', remedy: "'plumpos status' on that member says more" },
  silent: { text: '{node} does not answer', passes: 'often', remedy: "'plumpos nodes' shows which members are up" },

  // The target itself finds these, when it is asked for a reservation.
  'target-memory': {
    text: 'not enough memory: {wanted} MB are wanted, {free} MB are free',
    passes: 'surely',
    remedy: MORE_MEMORY,
  },
  'target-cpu': { text: 'its CPU lacks {features}', remedy: LIKE_CPU },
  'target-mfs': { text: 'the job uses /mfs, which the target does not have' },
} as const satisfies Record<string, KindRow>;
