// `plumpos soak work`: the full-size version of the stream and distributed-build cluster tests.
import { EXIT } from '#runtime/common/base/errors.ts';
import { defineVerb } from '#runtime/common/cli/verb.ts';
import { inPython, script } from '../helpers/jobs/job-scripts.ts';
import { LabUnderTest } from '../helpers/lab/lab.ts';
import { upstreamTarball } from '../helpers/builder/upstream-tarball.ts';
import { openSoakLab } from './common/soak-lab.ts';
import { runSoak, progressLog } from './common/soak-program.ts';

const MEGABYTE = 1_000_000;

const workSoak = defineVerb({
  name: 'soak work',
  group: 'Soak',
  summary: 'pipe a gigabyte through a migrating job, and build Lua on the whole cluster',
  details: [
    'The stream must come back unchanged. Each build must use all machines and produce the same objects as a build at',
    'home. Exits with 1 otherwise. PLUMPOS_LAB=DIR uses a running lab with n1, n2 and head, and leaves it up.',
  ].join('\n'),
  examples: ['plumpos soak work', 'plumpos soak work --megabytes 4000 --moves 100 --builds 1'],
  options: {
    megabytes: { type: 'integer', value: 'N', min: 1, default: 1000, help: 'data to pipe through a remote cat' },
    moves: { type: 'integer', value: 'N', min: 0, default: 20, help: 'number of migrations of that cat' },
    builds: { type: 'integer', value: 'N', min: 0, default: 3, help: 'number of distributed Lua builds' },
  },
  async run({ values: { megabytes, moves, builds }, io }) {
    const { say } = progressLog(io);
    await using soakLab = await openSoakLab(['n1', 'n2'], io);
    // A build takes minutes, so this second handle is tied to the signal: Ctrl-C must not wait for the build.
    await using lab = new LabUnderTest(soakLab.folder, io.signal);
    const asAlice = async (text: string) => {
      const end = await lab.as('head', 'alice', text);
      io.signal.throwIfAborted();
      io.err(end.stderr.trimEnd());
      return end.stdout.trim();
    };
    say(`${megabytes} MB, ${moves} moves`);
    const bytes = megabytes * MEGABYTE;
    const stream = `rm -f sent; touch over; ${inPython('stream.py', bytes, moves)}`;
    const failed: string[] = [];
    const check = (what: string, printed: string, expected: string) => {
      say(`${what}: ${printed.replaceAll('\n', ', ')}`);
      if (printed !== expected) failed.push(what);
    };
    check('stream', await asAlice(stream), `0 ${bytes} same`);
    if (builds > 0) await lab.ok('copy', await upstreamTarball('lua5.4'), 'head:/home/alice/lua.tar');
    for (let nth = 1; nth <= builds; nth++)
      check(`build ${nth}`, await asAlice(script('make.sh')), 'the same objects: 34\n3');
    io.out(failed.length === 0 ? 'all right\n' : `not right: ${failed.join(', ')}\n`);
    return failed.length === 0 ? EXIT.done : EXIT.failed;
  },
});

await runSoak(workSoak);
