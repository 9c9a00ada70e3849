// `plumpos bench link`: measures what six hosts cost the one link of their home.
import { parseLinkLimits } from '#builder/lab/room/link-limits.ts';
import { messageOf, PlumpError } from '#runtime/common/base/errors.ts';
import { CAN_RUN_NATIVE } from '../helpers/lab/lab.ts';
import { parseBenchOptions } from './bench-options.ts';
import { printHeader, RUNS_OPTION } from './comparison.ts';
import { HeadsLab } from './heads-lab.ts';
import { measureCompiler, measureInput } from './link/cold-hosts.ts';
import { measureLinger, measureRoundTrips } from './link/environment.ts';
import { HomeLink } from './link/home-link.ts';
import { measureSweep } from './link/shared-sweep.ts';

const HOSTS = 6;
const ROWS = {
  input: measureInput,
  gcc: measureCompiler,
  linger: measureLinger,
  'round-trips': measureRoundTrips,
  sweep: measureSweep,
} as const;
const NAMES = Object.keys(ROWS) as (keyof typeof ROWS)[];

const values = await parseBenchOptions({
  name: 'link',
  summary: "count the bytes and round trips on home's slow link, and compare a sweep on it with GNU parallel",
  options: {
    only: { type: 'list', value: 'ROW', help: `measure only this row: ${NAMES.join(', ')}` },
    link: { type: 'string', value: 'LIMITS', default: '20mbit,3ms', help: "the limits of home's link, as in lab link" },
    runs: { ...RUNS_OPTION, default: 1 },
  },
  check({ only, link }) {
    parseLinkLimits(link);
    const unknown = only.find((row) => !Object.hasOwn(ROWS, row));
    if (unknown !== undefined)
      throw new PlumpError('PLUMP_USAGE', `there is no row '${unknown}'`, { hint: `choose from ${NAMES.join(', ')}` });
    if (!CAN_RUN_NATIVE) throw new PlumpError('PLUMP_DENIED', 'bench link needs the native lab', { hint: 'use sudo' });
  },
});

await using heads = await HeadsLab.open(1 + HOSTS, { native: true });
const link = new HomeLink(heads, values.link);
await heads.copyFixtures(heads.home, ['unit.c', 'shared-input.sh']);

console.log(`link: ${values.link}`);
printHeader();
for (const name of NAMES.filter((row) => values.only.length === 0 || values.only.includes(row))) {
  try {
    await ROWS[name](link, values.runs);
  } catch (error) {
    // A failed row must not prevent the others.
    console.error(`${name} failed: ${messageOf(error)}`);
    process.exitCode = 1;
  }
}
