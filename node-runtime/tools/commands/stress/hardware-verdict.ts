// Judges one PC by what `plumpos stress --hardware` has measured.
import type { HardwareResult, Link } from '../../../common/model/member/hardware.ts';

const FULL_SPEED_MBIT = 1000;
/** A link that has just come up can have counted a few errors. */
const MAX_ERROR_SHARE = 1e-4;

export interface Measured {
  readonly name: string;
  /** What the test of RAM and CPUs has printed. */
  readonly output: string;
  /** Why that test has not run to its end. */
  readonly obstacle: string | undefined;
  /** The node's answers before, during and after the load. */
  readonly samples: readonly HardwareResult[];
  readonly moveFailure: string | undefined;
}

/** `--json` prints it as it is. */
export interface Verdict {
  readonly name: string;
  readonly verdict: 'ok' | 'warning' | 'untested' | 'faulty';
  readonly problems: readonly string[];
  readonly testedMB: number | null;
  readonly availableMB: number | null;
  readonly cpus: number;
  readonly temperatureC: number | null;
  readonly links: readonly Link[];
}

export function verdictOf({ name, output, obstacle, samples, moveFailure }: Measured): Verdict {
  const [, testedMB = null, availableMB = null, wrongWords = 0] =
    /^ram (\d+) (\d+) (\d+)$/m.exec(output)?.map(Number) ?? [];
  const cpus = [...output.matchAll(/^cpu (\d+) (\d+) (\d+)$/gm)].map((match) => match.slice(1).map(Number));
  const faults = [
    ...(wrongWords > 0 ? [`its RAM has returned wrong data (${wrongWords} words)`] : []),
    ...cpus.flatMap(([cpu, sums, wrong = 0]) =>
      wrong > 0 ? [`CPU ${cpu} has got ${wrong} of ${sums} sums wrong`] : [],
    ),
  ];
  const temperatures = samples.flatMap(({ temperatureC }) => temperatureC ?? []);
  const temperatureC = temperatures.length === 0 ? null : Math.max(...temperatures);
  const answers = samples.flatMap(({ links }) => (links === undefined ? [] : [links]));
  const links = answers.at(-1) ?? [];
  const warnings = [
    ...sensorProblems(samples),
    ...links.flatMap((link) =>
      linkProblems(
        link,
        answers[0]?.find((first) => first.name === link.name),
      ),
    ),
    ...(moveFailure === undefined ? [] : [`a job could not move there and back: ${moveFailure}`]),
  ];
  const why = obstacle ?? (testedMB && cpus.length > 0 ? undefined : 'the test got no memory, or gave no result');
  const untested = why === undefined ? [] : [`its RAM and CPUs were not tested: ${why}`];
  if (why === undefined && answers.length === 0)
    untested.push(`its link and temperature were not tested: ${samples.at(-1)?.error ?? 'it does not answer'}`);
  const verdict =
    faults.length > 0 ? 'faulty' : untested.length > 0 ? 'untested' : warnings.length > 0 ? 'warning' : 'ok';
  const problems = [...faults, ...untested, ...warnings];
  return { name, verdict, problems, testedMB, availableMB, cpus: cpus.length, temperatureC, links };
}

function sensorProblems(samples: readonly HardwareResult[]): string[] {
  const highest = (key: 'hotC' | 'correctedErrors') => Math.max(0, ...samples.map((sample) => sample[key] ?? 0));
  const [hotC, errors] = [highest('hotC'), highest('correctedErrors')];
  return [
    ...(hotC > 0 ? [`it reaches ${hotC} C under load, near its critical temperature: clean its fans`] : []),
    ...(errors > 0 ? [`ECC has corrected errors in its RAM (${errors}): reseat or replace the modules`] : []),
  ];
}

function linkProblems({ name, speedMbit, isHalfDuplex, packets, errors }: Link, before: Link | undefined): string[] {
  const hasErrors = errors > (before?.errors ?? errors) || errors > 10 + packets * MAX_ERROR_SHARE;
  const problems = [
    ...((speedMbit ?? FULL_SPEED_MBIT) < FULL_SPEED_MBIT ? [`has only ${speedMbit} Mbit/s`] : []),
    ...(isHalfDuplex ? ['is half duplex'] : []),
    ...(hasErrors ? [`has had ${errors} errors`] : []),
  ];
  const condition = isHalfDuplex || hasErrors ? '' : 'if its NIC can do more, ';
  return problems.length === 0 ? [] : [`${name} ${problems.join(' and ')}: ${condition}try another cable or port`];
}
