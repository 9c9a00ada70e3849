// Which members a job may wait for.
import test from 'ava';
import type { MemberState, NodeView } from '#runtime/common/model/member/member.ts';
import { runOptionsFor } from '#runtime/tools/commands/slurm/job-members.ts';
import { readNeeds } from '#runtime/tools/commands/slurm/job-needs.ts';
import type { SbatchOptions } from '#runtime/tools/commands/slurm/sbatch-options.ts';
import { hasFittingMember } from '#runtime/tools/commands/sweeps/member-needs.ts';

const n1 = (state: MemberState) => ({ name: 'n1', state, cpus: 2, memoryMB: 24_102 }) as NodeView;
const submit = (options: SbatchOptions, member: NodeView) => runOptionsFor(readNeeds(options), options, [member]);
const REFUSED = { message: /configuration is not available/ };

test('sbatch accepts a job for a member that is off, unless that could never run it', (t) => {
  for (const state of ['dead', 'left'] as const)
    t.deepEqual(submit({ nodelist: 'n1' }, n1(state)), ['--cores=1', '--only=n1']);
  t.throws(() => submit({ nodelist: 'n1', ntasks: '3' }, n1('dead')), REFUSED);
  t.throws(() => submit({ nodelist: 'n1' }, n1('incompatible')), REFUSED);
});

test('neither a Slurm job nor a sweep waits for the memory that a member needs itself', (t) => {
  t.throws(() => submit({ mem: '24000M' }, n1('alive')), REFUSED);
  t.false(hasFittingMember([n1('alive')], ['--mem=24000M']));
  t.true(hasFittingMember([n1('alive')], submit({ mem: '23900M' }, n1('alive'))));
});
