// Summarises a job for the balancer of its host.
import type { JobTraits } from '../../../common/model/job/job-spec.ts';
import type { Clock } from '../../../common/base/clock.ts';
import type { Job } from '../../job/core/job.ts';

export function traitsOf(clock: Clock, job: Job): JobTraits {
  const { options, pinned, startedAt, movedAtMs: moved } = job;
  const bars = [...(job.barredCpus ?? []), ...(job.batchBars ?? [])];
  const avoids = [...bars.map(({ kind }) => kind), ...(job.unsuitedCpus?.kinds ?? [])];
  return {
    hints: options.hints ?? [],
    locked: pinned.length > 0,
    ...(typeof options.where === 'object' ? { only: options.where } : {}),
    ...(options.mask?.filter === true ? { mask: options.mask } : {}),
    ...(options.sameCpu === true && { sameCpu: true }),
    ...(options.isa && { isaLevel: options.isa.level }),
    ...(avoids.length > 0 && { avoids }),
    ...(pinned.some(({ kind }) => kind === 'submits-jobs') && { yieldsCpus: true }),
    ...(job.expected && { expected: job.expected }),
    ageMs: Math.max(0, Math.round(clock.wall() - startedAt)),
    ...(moved === undefined ? {} : { movedMs: Math.max(0, Math.round(clock.now() - moved)) }),
  };
}
