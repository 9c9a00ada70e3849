// The help of `plumpos run` and `plumpos sh`. jobs/home/native/plumpos implements both without Node.js.
import { RUN_OPTIONS } from '../../../common/cli/run-options.ts';
import { defineVerb } from '../../../common/cli/verb.ts';
import { noAgent } from '../../client/no-agent.ts';

/** This is reached only from a checkout on a machine that is not a member. */
const notAMember = () => Promise.reject(noAgent(undefined));

const OLD_FORMS = {
  mosrun: '[-h|NODE|LIST] PROGRAM',
  runon: 'NODE PROGRAM',
  runhome: 'PROGRAM',
  nomig: 'PROGRAM',
  cpujob: 'PROGRAM',
  iojob: 'PROGRAM',
  nodecay: 'PROGRAM',
  slowdecay: 'PROGRAM',
  fastdecay: 'PROGRAM',
} as const;

export const runVerb = defineVerb({
  name: 'run',
  aliases: Object.keys(OLD_FORMS),
  aliasWords: OLD_FORMS,
  group: 'Jobs',
  summary: 'run a program on the best PC of the cluster as if it ran here',
  words: '[--] PROGRAM [ARGUMENT…]',
  stopAtWord: true,
  details: `\
The program gets your files, user, environment, working directory and terminal. run exits with its status: 128+n
after signal n, 126 if it is not executable, 127 if it is not found, 125 if PlumpOS itself failed or the job was lost.
A job waits in the queue until a CPU is free, unless it has --now, --on or --home, or is in a terminal's foreground.
NODE is a name, a number as showmap prints it, or an address. SIZE is like 512M or 2G, TIME like 90s, 10m or 2h.
--cpujob, --iojob and --decay are hints for the balancer, like the openMosix commands cpujob to fastdecay.`,
  examples: [
    'plumpos run awk -f prime.awk numbers.txt',
    'for i in $(seq 200); do plumpos run ./sim $i & done; wait',
    'plumpos run --on n1 sleep 60 & plumpos ps',
    'plumpos run --on n1,n3 --mem 2G -- ./simulate --steps 1000',
    'pid=$(plumpos run --detach make -C /home/me/world); plumpos wait $pid',
  ],
  usualOptions: ['on', 'cores', 'mem', 'detach', 'checkpoint'],
  options: RUN_OPTIONS,
  run: notAMember,
});

export const shVerb = defineVerb({
  name: 'sh',
  group: 'Jobs',
  summary: 'run a shell as a job, so that make and similar tools use the cluster',
  words: '[ARGUMENT…]',
  stopAtWord: true,
  details: "'plumpos sh ARGUMENT…' is 'plumpos run sh ARGUMENT…', and simply 'sh ARGUMENT…' on a PC without an agent.",
  examples: ["make -j8 SHELL='plumpos sh'", "plumpos sh -c 'sort big.txt | uniq -c >counted'"],
  options: {},
  run: notAMember,
});
