// `plumpos ctl`, openMosix's mosctl, shows and changes a member's settings.
import { withoutControls } from '../../../common/base/controls.ts';
import { EXIT, PlumpError } from '../../../common/base/errors.ts';
import { defineVerb } from '../../../common/cli/verb.ts';
import { agentClient } from '../../client/agent-client.ts';
import type { SweepReport } from '../../../common/model/job/job.ts';
import { rejectExtraArgs, CTL_KNOBS } from './ctl-knobs.ts';
import { ctlMembers } from './ctl-members.ts';
import { GUEST_NUMBERS, noEffectNote, poolChangeOf, roleLines } from './ctl-roles.ts';
import { commandText } from '../jobs/ps.ts';
import { ctlNode, isNodeQuery, NODE_QUERIES } from './ctl-node.ts';

/** The settings that each subcommand changes. */
const CHANGES: Readonly<Record<string, Readonly<Record<string, boolean>>>> = {
  block: { block: true },
  noblock: { block: false },
  stay: { stay: true },
  nostay: { stay: false },
  lstay: { lstay: true },
  nolstay: { lstay: false, brought: false },
  quiet: { quiet: true },
  noquiet: { quiet: false },
  remote: { remote: true },
  noremote: { remote: false },
};

/** Maps the names that `ctl set` accepts to the numeric settings. */
const NUMBERS: Readonly<Record<string, string>> = {
  'lost-ttl': 'lostTtlSeconds',
  'orphan-ttl': 'orphanTtlSeconds',
  jobs: 'jobs',
  queue: 'queue',
  moves: 'moves',
  linger: 'lingerSeconds',
  checkpoints: 'checkpointsMB',
  ...GUEST_NUMBERS,
};

export const ctlVerb = defineVerb({
  name: 'ctl',
  aliases: ['mosctl'],
  group: 'Jobs',
  summary: "show or change a member's settings for guests and its own jobs",
  words: `[block|noblock|stay|nostay|lstay|nolstay|quiet|noquiet|remote|noremote|expel|bring | role [ROLE] | hours [HOURS] | ${NODE_QUERIES.join('|')} [NODE] | setspeed N | getyard | setyard NODE | getdecay | setdecay INTERVAL [SLOW FAST] | set NAME VALUE]`,
  maxWords: 4,
  details: `block, noblock      refuse or accept guests (a head refuses them until noblock)
stay, nostay        disable or enable automatic migration
lstay, nolstay      keep this member's own jobs at home, or let them leave
quiet, noquiet      stop or resume exchanging load; no job arrives or leaves because of load while quiet
remote, noremote    let other members change this head's settings with --on or --all, or refuse that (the default)
expel               send all guests away now, and accept none automatically for a minute
bring               bring this member's own jobs home now; they stay until nolstay
role [ROLE]         show or set the role: single (gives and takes jobs), server (its jobs run only on servers),
                    half-duplex (takes no guests), adaptive (takes guests while its owner is away) or off (neither)
hours [HOURS]       show or set when an adaptive member takes guests: 18:00-08:00, 'mon-fri 18-8, sat-sun' or any
status [NODE]       whether this member or NODE is up, and whether it takes guests
isup [NODE]         yes (exit status 0) or no (1)
whois [NODE]        number, name and addresses
getload [NODE]      load; 100 = one CPU-bound process per CPU of standard speed
getspeed [NODE]     speed of one CPU; 10000 = the reference CPU
getmem [NODE]       memory available to a program, in MB
getfree [NODE]      memory that is not used at all, not even as a cache, in MB
getutil [NODE]      demand for CPU time, in percent
setspeed N          override the speed of one CPU until 'setspeed measured' or 'plumpos tune'
setyard NODE        scale the loads in getload and /run/hpc to the CPU speed of NODE ('this' for this member,
                    'standard' for the reference CPU); getyard prints that speed
setdecay INTERVAL [SLOW FAST]
                    every INTERVAL seconds, multiply the recorded CPU use of slowdecay and fastdecay jobs by
                    SLOW/1000 and FAST/1000; getdecay prints the three values
set NAME VALUE      set lost-ttl, orphan-ttl or linger (seconds), jobs, queue, moves or checkpoints (MB per user);
                    or for guests:
                    idle (seconds without keyboard and mouse before an adaptive member takes any; 0 ignores them),
                    load-limit (the load at which no more arrive; 0 is none), cpu-limit (percent of all CPUs)
Without arguments, ctl prints the current settings. --on and --all work with no arguments, the first four
pairs, expel, bring, role, hours, setspeed and the values for guests; the exit status is 3 if only some members
succeeded.`,
  examples: [
    'sudo plumpos ctl noblock',
    'sudo plumpos ctl expel',
    'sudo plumpos ctl --on n1,n2 block',
    'sudo plumpos ctl role adaptive',
    'plumpos ctl getload 0x0210',
    'sudo plumpos ctl set lost-ttl 600',
  ],
  options: {
    on: { type: 'string', value: 'NODE,…', noEnvironment: true, help: 'act on these members instead of this one' },
    all: { type: 'flag', noEnvironment: true, help: 'act on all members that are up' },
    json: { type: 'flag', help: 'print the result as one JSON object, or one array for --on and --all' },
  },
  run: async ({ values, positionals, io }) => {
    if (values.all || values.on !== undefined) return await ctlMembers(values, positionals, io);
    const [subcommand, name, value, extra] = positionals;
    const { jobs } = agentClient(io.signal);
    const show = (answer: unknown, text: string) => io.out(values.json ? `${JSON.stringify(answer)}\n` : text);
    const change = async (patch: Readonly<Record<string, unknown>>) => {
      const note = noEffectNote(patch, await jobs.change(patch));
      if (note !== undefined) io.err(note);
      return EXIT.done;
    };
    if (subcommand === undefined) {
      const settings = await jobs.settings();
      show(settings, settingsText(settings));
      return EXIT.done;
    }
    if ((subcommand === 'role' || subcommand === 'hours') && name === undefined) {
      const setting = (await jobs.settings())[subcommand];
      show({ [subcommand]: setting }, `${String(setting)}\n`);
      return EXIT.done;
    }
    const poolChange = poolChangeOf(positionals);
    if (poolChange !== undefined) return await change(poolChange);
    if (isNodeQuery(subcommand)) {
      const { json, text, exit } = await ctlNode(subcommand, [name, value]);
      show(json, text);
      return exit;
    }
    const knob = Object.hasOwn(CTL_KNOBS, subcommand) ? CTL_KNOBS[subcommand] : undefined;
    if (knob !== undefined) {
      const patch = await knob([name, value, extra], show);
      return patch === undefined ? EXIT.done : await change(patch);
    }
    if (subcommand === 'expel' || subcommand === 'bring') {
      rejectExtraArgs(subcommand, [name, value, extra], 0);
      const report = await jobs[subcommand]();
      show(report, sweepText(report));
      return report.stayed.length === 0 ? EXIT.done : EXIT.partly;
    }
    if (subcommand === 'mfs' || subcommand === 'nomfs')
      throw new PlumpError(
        'PLUMP_USAGE',
        `plumpos ctl ${subcommand}: /mfs is always on; 'plumpos share' chooses what this member offers in it`,
      );
    if (subcommand === 'gettune')
      throw new PlumpError(
        'PLUMP_USAGE',
        'plumpos ctl gettune: there are no overheads to set: each member learns the cost from its own migrations',
      );
    const patch =
      subcommand === 'set'
        ? numberPatch(name, value)
        : Object.hasOwn(CHANGES, subcommand)
          ? CHANGES[subcommand]
          : undefined;
    if (patch === undefined || extra !== undefined || (subcommand !== 'set' && name !== undefined))
      throw new PlumpError('PLUMP_USAGE', `plumpos ctl: '${subcommand}' is not known`, { hint: 'plumpos ctl --help' });
    return await change(patch);
  },
});

function numberPatch(name: string | undefined, value: string | undefined): Readonly<Record<string, number>> {
  const key = name !== undefined && Object.hasOwn(NUMBERS, name) ? NUMBERS[name] : undefined;
  if (key === undefined || value === undefined || !/^\d{1,9}$/.test(value))
    throw new PlumpError(
      'PLUMP_USAGE',
      `plumpos ctl set: NAME is one of ${Object.keys(NUMBERS).join(', ')}; VALUE a number`,
    );
  return { [key]: Number(value) };
}

function settingsText(settings: Readonly<Record<string, unknown>>): string {
  const on = (key: string) => settings[key] === true;
  const lines = [
    on('block') ? 'block: takes no guests' : 'noblock: takes guests',
    ...roleLines(settings),
    on('stay') ? 'stay: no automatic moves' : 'nostay: automatic moves',
    on('lstay') ? 'lstay: own jobs stay at home' : 'nolstay: own jobs may leave',
    on('quiet') ? 'quiet: load is neither told nor heard' : 'noquiet: load is told and heard',
    ...(on('remote') ? ['remote: other members may change these settings'] : []),
    ...(on('brought') ? ['brought home: own jobs stay until nolstay'] : []),
    ...(settings['speed'] === undefined ? [] : [`speed ${settings['speed']}, set by hand`]),
    ...(settings['role'] === 'adaptive' ? [`hours ${settings['hours']}`] : []),
    `yard ${settings['yard']}`,
    `decay ${settings['decaySeconds']} s: ${settings['slowDecay']} slow, ${settings['fastDecay']} fast, of 1000`,
    ...Object.entries(NUMBERS).flatMap(([name, key]) =>
      settings[key] === undefined ? [] : [`${name} ${settings[key]}`],
    ),
  ];
  return `${lines.join('\n')}\n`;
}

function sweepText({ moved, stayed }: SweepReport): string {
  const lines = stayed.map(
    ({ pid, command, reason }) => `stays: ${pid ?? ''} ${commandText(command)}: ${withoutControls(reason)}`,
  );
  return `${[`${moved} moved`, ...lines].join('\n')}\n`;
}
