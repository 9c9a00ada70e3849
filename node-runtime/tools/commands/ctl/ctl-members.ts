// `plumpos ctl --on NODE` and `--all` show and change the settings of other members.
import { textOf } from '../../../common/base/byte-text.ts';
import { withoutControls } from '../../../common/base/controls.ts';
import { EXIT, PlumpError } from '../../../common/base/errors.ts';
import type { Io } from '../../../common/cli/verb.ts';
import { agentClient } from '../../client/agent-client.ts';
import { localZone } from '../../../common/model/member/hours.ts';
import type { ControlRequest, ControlResult } from '../../../common/model/member/member-control.ts';
import { tableText } from '../../../common/terminal/table.ts';
import { rejectExtraArgs } from './ctl-knobs.ts';
import { noEffectNote, poolChangeOf } from './ctl-roles.ts';
import { speedOf } from './ctl-speed.ts';
import { commandText } from '../jobs/ps.ts';

interface MemberOptions {
  readonly on: string | undefined;
  readonly all: boolean;
  readonly json: boolean;
}

/** Runs a subcommand of ctl on the chosen members. The exit status is 3 if it succeeded only in part. */
export async function ctlMembers({ on, all, json }: MemberOptions, args: readonly string[], io: Io): Promise<number> {
  if (all && on !== undefined) throw new PlumpError('PLUMP_USAGE', 'plumpos ctl: --all excludes --on');
  const request = { on: on?.split(',') ?? ('all' as const), ...changeOf(args) };
  const results = await agentClient(io.signal).control(request);
  if (json) io.out(`${JSON.stringify(results)}\n`);
  else if (args.length === 0) io.out(settingsTable(results));
  else for (const line of results.flatMap(sweepLines)) io.out(`${withoutControls(line)}\n`);
  for (const { name, settings } of results) {
    const note = request.set && settings && noEffectNote(request.set, settings);
    if (note !== undefined) io.err(withoutControls(`${name}: ${note}`));
  }
  const failed = results.filter(({ error }) => error !== undefined);
  for (const { name, error } of failed) io.err(withoutControls(`plumpos: ${name}: ${error}`));
  if (failed.length === results.length) return EXIT.failed;
  return failed.length > 0 || results.some(({ report }) => report?.stayed.length) ? EXIT.partly : EXIT.done;
}

/** Translates a subcommand into a request. @throws PlumpError PLUMP_USAGE if it works only on this member */
export function changeOf([subcommand, ...args]: readonly string[]): Omit<ControlRequest, 'on'> {
  if (subcommand === undefined) return {};
  const pool = poolChangeOf([subcommand, ...args]);
  // Nodes run on UTC, so the hours are those of the caller's time zone.
  if (pool !== undefined) return { set: pool.hours === undefined ? pool : { ...pool, zone: localZone(Date.now()) } };
  const [, no, name] = /^(no)?(block|stay|lstay|quiet)$/.exec(subcommand) ?? [];
  if (name === undefined && !['setspeed', 'expel', 'bring'].includes(subcommand))
    throw new PlumpError('PLUMP_USAGE', `plumpos ctl: '${subcommand}' does not work with --on or --all`, {
      hint:
        'other members accept [no]block, [no]stay, [no]lstay, [no]quiet, expel, bring, setspeed, role, hours, ' +
        'and set idle, load-limit and cpu-limit',
    });
  rejectExtraArgs(subcommand, args, subcommand === 'setspeed' ? 1 : 0);
  if (name !== undefined) return { set: { [name]: no === undefined } };
  if (subcommand === 'expel' || subcommand === 'bring') return { sweep: subcommand };
  return { set: { speed: args[0] === 'measured' ? 'measured' : speedOf(args[0]) } };
}

function settingsTable(results: readonly ControlResult[]): string {
  const rows = results.flatMap(({ name, settings }) => {
    if (settings === undefined) return [];
    const { block, stay, lstay, quiet, remote, speed, role, hours, idleSeconds, loadLimit, cpuLimit } = settings;
    const switches = [block, stay, lstay, quiet, remote].map((isOn) => (isOn ? 'yes' : 'no'));
    const limits = [String(loadLimit || '-'), cpuLimit < 100 ? `${cpuLimit}%` : '-'];
    const adaptive = role === 'adaptive' ? [String(idleSeconds), withoutControls(hours)] : ['-', '-'];
    return [[withoutControls(name), ...switches, String(speed ?? 'measured'), role, ...limits, ...adaptive]];
  });
  const titles = 'NAME BLOCK STAY LSTAY QUIET REMOTE SPEED ROLE LOAD-LIMIT CPU-LIMIT IDLE HOURS'.split(' ');
  return tableText([titles, ...rows]);
}

function sweepLines({ name, report }: ControlResult): string[] {
  if (report === undefined) return [];
  const stayed = report.stayed.map(
    ({ command, reason }) => `${name}: stays: ${commandText(textOf(command))}: ${reason}`,
  );
  return [`${name}: ${report.moved} moved`, ...stayed];
}
