// `plumpos checkpoint` saves a job and manages the saved ones. jobs/home/native/plumpos implements `plumpos resume`.
import { withoutControls } from '../../../common/base/controls.ts';
import { durationText } from '../../../common/base/duration.ts';
import { EXIT, PlumpError } from '../../../common/base/errors.ts';
import { defineVerb } from '../../../common/cli/verb.ts';
import { agentClient } from '../../client/agent-client.ts';
import { noAgent } from '../../client/no-agent.ts';
import type { CheckpointReport, CheckpointView } from '../../../common/model/job/checkpoint.ts';
import { bytesText } from '../../../common/terminal/bytes.ts';
import { tableText } from '../../../common/terminal/table.ts';
import { pidOf } from './pid-word.ts';

const MAX_COMMAND_LENGTH = 60;

export const checkpointVerb = defineVerb({
  name: 'checkpoint',
  group: 'Jobs',
  summary: "save a job on this PC's disk, or list and remove checkpoints",
  words: '[PID]',
  maxWords: 1,
  details: `'plumpos resume ID' continues from a job's newest checkpoint, also after a reboot of this PC, or from the one
before if that fails. They are removed when the program exits with status 0, and are kept in every other case. Each
checkpoint is tested with a trial restore, if a member has room for it. With --stop the job ends at the checkpoint, and
its 'plumpos run' exits with status 75; if the trial fails, the job continues instead. Files are not part of a
checkpoint (docs/reference/checkpoint-limits.md).`,
  examples: ['plumpos checkpoint 4711 --stop', 'plumpos checkpoint --list', 'plumpos checkpoint --remove 5f3a09c2'],
  options: {
    stop: { type: 'flag', noEnvironment: true, help: 'end the job at the checkpoint' },
    list: {
      type: 'flag',
      noEnvironment: true,
      help: "list your checkpoints, and say which cannot be resumed; root sees all users'",
    },
    remove: { type: 'string', value: 'ID', noEnvironment: true, help: 'remove a checkpoint whose job has ended' },
    json: { type: 'flag', help: 'print the report or the list as JSON' },
  },
  run: async ({ values: { stop, list, remove, json }, positionals: [pidArg], io }) => {
    if ([pidArg !== undefined || stop, list, remove !== undefined].filter(Boolean).length !== 1)
      throw usage('give either a PID, --list or --remove ID');
    if (remove !== undefined && !/^[0-9a-f]{8}$/.test(remove)) throw usage(`'${remove}' is not the ID of a checkpoint`);
    const { checkpoints } = agentClient(io.signal);
    if (remove !== undefined) await checkpoints.remove(remove);
    else if (list) {
      const views = await checkpoints.list();
      io.out(json ? `${JSON.stringify(views)}\n` : listText(views, Date.now()));
    } else {
      const report = await checkpoints.take(pidOf(pidArg, 'checkpoint'), stop);
      io.out(json ? `${JSON.stringify(report)}\n` : reportText(report));
    }
    return EXIT.done;
  },
});

export const resumeVerb = defineVerb({
  name: 'resume',
  group: 'Jobs',
  summary: 'continue a job from its checkpoint',
  words: 'ID',
  maxWords: 1,
  details: `Like 'plumpos run', this waits for the job and exits with its status. It first takes back what the job has
changed in your files since the checkpoint. The job goes on writing to the files
that it had open. What it wrote to a pipe or a terminal now goes to the stdout and stderr of this command. If it was
reading a pipe, give it the same input again from the beginning: the part that it has read is skipped. Only the owner
can resume a checkpoint, and only when its job has ended.`,
  examples: ['plumpos resume 5f3a09c2', 'zcat input.gz | plumpos resume 5f3a09c2 >>results.txt'],
  options: {
    on: { type: 'string', value: 'NODE,…', help: 'resume the job on one of these members, and keep it on them' },
    detach: { type: 'flag', help: "print the job's new PID and leave it running" },
    'edited-input': { type: 'flag', help: 'resume although a file that the job reads was edited since the checkpoint' },
    'no-undo': { type: 'flag', help: 'take nothing back, although the job may then append or count twice' },
    'send-again': { type: 'flag', help: 'resume although the job may repeat what it has sent on a connection' },
    forward: { type: 'list', value: 'PORT', help: "as for 'plumpos run'" },
    'ssh-agent': { type: 'flag', help: "as for 'plumpos run', if the job was started with it" },
  },
  // This is reached only from a checkout on a machine that is not a member.
  run: () => Promise.reject(noAgent(undefined)),
});

function usage(text: string): PlumpError {
  return new PlumpError('PLUMP_USAGE', `plumpos checkpoint: ${text}`, { hint: 'plumpos checkpoint --help' });
}

function reportText(report: CheckpointReport): string {
  const { id, pid, bytes, writtenBytes, stillMs, totalMs, stopped, untestedBecause } = report;
  const seconds = (ms: number) => `${(ms / 1000).toFixed(1)} s`;
  const size = writtenBytes < bytes ? `${bytesText(writtenBytes)} of ${bytesText(bytes)}` : bytesText(bytes);
  const rest = stopped
    ? `; it has ended, and 'plumpos resume ${id}' continues it`
    : `, stood still for ${seconds(stillMs)}`;
  const untested =
    untestedBecause === undefined ? '' : `the checkpoint is untested: ${withoutControls(untestedBecause)}\n`;
  return `${pid} saved as checkpoint ${id}: ${size} written in ${seconds(totalMs)}${rest}\n${untested}`;
}

function listText(views: readonly CheckpointView[], now: number): string {
  const rows = views.map(({ id, uid, bytes, taken, pid, argv }) => [
    id,
    String(uid),
    taken === undefined ? '-' : durationText(Math.max(0, now - Date.parse(taken)) / 1000),
    bytesText(bytes),
    String(pid ?? '-'),
    withoutControls(argv.join(' ')).slice(0, MAX_COMMAND_LENGTH),
  ]);
  const problems = views.flatMap((view) => problemsOf(view).map((text) => `${view.id}: ${withoutControls(text)}\n`));
  return tableText([['ID', 'UID', 'AGE', 'SIZE', 'PID', 'COMMAND'], ...rows]) + problems.join('');
}

function problemsOf({ pid, problem, unresumable, unchecked }: CheckpointView): string[] {
  const texts: string[] = [];
  if (problem !== undefined && problem !== unresumable)
    texts.push(pid === undefined ? problem : `the last attempt failed: ${problem}`);
  if (unresumable !== undefined) texts.push(`cannot be resumed: ${unresumable}`);
  if (unchecked === true) texts.push('its files could not be checked');
  return texts;
}
