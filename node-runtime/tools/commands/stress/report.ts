// Formats the result of `plumpos stress` as one HTML page without scripts or external files.
import { bytesText } from '../../../common/terminal/bytes.ts';
import { speedupChart } from './charts.ts';
import { type Markup, markup } from './markup.ts';
import { REPORT_STYLE } from './report-style.ts';
import type { Finding, StressResult, WorkloadResult } from './result.ts';

const MAX_FINDINGS = 200;

/** Returns the outcome in a word, and two sentences about it. */
export function verdictOf({ passed, interrupted, failures, migrations, members, workloads }: StressResult): string[] {
  const jobs = workloads.reduce((sum, workload) => sum + workload.jobs, 0);
  const work = `${counted(jobs, 'job')} ran on ${members.length} members, with ${counted(migrations.length, 'migration')}.`;
  if (passed) return ['Passed', `Every result was right. ${work}`];
  return [interrupted ? 'Interrupted' : 'Failed', `The test found ${counted(failures.length, 'failure')}. ${work}`];
}

export function reportHtml(result: StressResult): string {
  const [word = '', summary = ''] = verdictOf(result);
  const { started, seconds, version, members, failures, refusals, notes } = result;
  return markup`<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'">
<title>${word}: PlumpOS stress test</title>
<style>${REPORT_STYLE}</style>
<h1>PlumpOS stress test</h1>
<p>Started on ${members[0]?.name ?? ''} at ${started.slice(0, 16).replace('T', ' ')} UTC, and ran for ${clockText(seconds).replace(':', ' min ')} s.</p>
<p class="panel verdict ${result.passed ? 'passed' : ''}"><strong>${word}</strong>${summary}</p>
${findingsSection('Failures', 'The times are minutes and seconds since the start.', failures, result)}
${speedupSection(result)}
${migrationSection(result)}
${findingsSection('Refused migrations', 'The target did not suit the job, which ran on. These are not failures.', refusals, result)}
${memberSection(result)}
${notes.length === 0 ? '' : markup`<h2>Notes</h2><ul class="panel">${notes.map((note) => markup`<li>${note}</li>`)}</ul>`}
<footer>PlumpOS ${version}. This report names the members, but contains no key, address or user name.</footer>
</html>
`.html;
}

/** Findings that differ only in their time are listed once. */
function findingsSection(title: string, intro: string, findings: readonly Finding[], result: StressResult): Markup {
  if (findings.length === 0) return markup``;
  const groups = [...Map.groupBy(findings, ({ workload, where, text }) => `${workload} ${where} ${text}`).values()];
  const items = groups.slice(0, MAX_FINDINGS).map((group) => {
    const { at, workload, where, text } = group[0] as Finding;
    const subject = result.workloads.find(({ name }) => name === workload)?.title;
    const repeats = group.length === 1 ? '' : ` (${group.length} times)`;
    return markup`<li><span class="when">${clockText(at)}</span> <b>${subject === undefined ? '' : `${subject} on `}${where}</b>${repeats}
<code>${text}</code></li>`;
  });
  const more =
    groups.length > MAX_FINDINGS ? markup`<li>${groups.length - MAX_FINDINGS} more are not listed.</li>` : '';
  return markup`<h2>${title}</h2><p>${intro}</p><ul class="panel">${items}${more}</ul>`;
}

function speedupSection({ workloads, members }: StressResult): Markup {
  const values = workloads.flatMap(({ speedup }) => speedup.flatMap((point) => [point.speedup, point.ideal]));
  const limits = { members: members.length, speedup: Math.max(1, ...values) };
  const home = members[0]?.name ?? '';
  return markup`<h2>Speed-up against members</h2>
<p>The solid line is the work per second with one job on each CPU, divided by that of ${home} alone. The dashed line is
the ideal for the members' CPUs and speeds. A low speed-up is not a failure.</p>
<div class="charts">${workloads.map((workload) => speedupFigure(workload, limits, home))}</div>`;
}

function speedupFigure(workload: WorkloadResult, limits: { members: number; speedup: number }, home: string): Markup {
  const { title, description, unit, speedup } = workload;
  const [first, last] = [speedup[0], speedup.at(-1)];
  const caption = markup`<figcaption><h3>${title}</h3><p>${description}</p></figcaption>`;
  const unfinished = last?.members === limits.members ? '' : ' The measurement did not finish.';
  if (first === undefined || last === undefined || first === last)
    return markup`<figure class="panel">${caption}<p>${unfinished}</p></figure>`;
  return markup`<figure class="panel">${caption}${speedupChart(speedup, limits)}
<p>${numberText(first.rate)} ${unit}/s on ${home}, ${numberText(last.rate)} on ${last.members} members.${unfinished}</p></figure>`;
}

function migrationSection({ workloads, migrations, failures }: StressResult): Markup {
  const rows = workloads.map(({ name, title, units, unit }) => {
    const own = migrations.filter(({ workload }) => workload === name);
    const pauses = own.map(({ pause }) => pause).toSorted((a, b) => a - b);
    const [pause, longest] = [medianOf(pauses), pauses.at(-1)];
    const bytes = medianOf(own.map((move) => move.bytes));
    return [
      title,
      `${own.length}`,
      ...[pause, longest].map((seconds) => (seconds === undefined ? '–' : `${seconds.toFixed(2)} s`)),
      bytes === undefined ? '–' : bytesText(bytes),
      `${numberText(units)} ${unit}`,
      `${failures.filter(({ workload }) => workload === name).length}`,
    ];
  });
  const titles = ['Workload', 'Migrations', 'Median pause', 'Longest pause', 'Median size', 'Verified', 'Failures'];
  return markup`<h2>Migrations and verified work</h2>
<p>Jobs of all workloads ran together and were moved to random members. A pause is the time for which a job stood still.</p>
${table(titles, rows)}`;
}

function memberSection({ members, migrations }: StressResult): Markup {
  const rows = members.map(({ name, kind, cpus, speed, memoryMB, kernel, criu, image }, i) => [
    `${name} (${i === 0 ? `${kind}, home` : kind})`,
    `${cpus}`,
    `${speed}`,
    `${memoryMB} MB`,
    `${migrations.filter(({ to }) => to === name).length}`,
    criu || 'none',
    image,
    kernel,
  ]);
  return markup`<h2>Members</h2><p>They are listed in the order in which the charts add them. A speed of 10000 is the reference.</p>
${table(['Member', 'CPUs', 'Speed', 'Memory', 'Jobs moved in', 'CRIU', 'Image', 'Kernel'], rows)}`;
}

/** A narrow screen shows each cell with its title. */
function table(titles: readonly string[], rows: readonly (readonly string[])[]): Markup {
  const cells = (row: readonly string[]) =>
    row.map((cell, i) => markup`<td data-title="${titles[i] ?? ''}">${cell}</td>`);
  return markup`<div class="panel"><table><thead><tr>${titles.map((title) => markup`<th>${title}</th>`)}</tr></thead>
<tbody>${rows.map((row) => markup`<tr>${cells(row)}</tr>\n`)}</tbody></table></div>`;
}

function medianOf(values: readonly number[]): number | undefined {
  const sorted = values.toSorted((a, b) => a - b);
  const [low, high] = [sorted[(sorted.length - 1) >> 1], sorted[sorted.length >> 1]];
  return low === undefined || high === undefined ? undefined : (low + high) / 2;
}

function counted(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? '' : 's'}`;
}

export function clockText(seconds: number): string {
  return `${Math.floor(seconds / 60)}:${`${Math.floor(seconds % 60)}`.padStart(2, '0')}`;
}

function numberText(value: number): string {
  if (value < 10 && !Number.isInteger(value)) return value.toFixed(1);
  return `${Math.round(value)}`.replace(/\B(?=(\d{3})+$)/g, ',');
}
