// Steps for the tests of roles, in a lab with a head, n1 and n2.
import type { ControlResult, SettingsChange } from '#runtime/common/model/member/member-control.ts';
import type { LabUnderTest } from '../lab/lab.ts';
import { jobsOf } from './loops.ts';

export function roleSteps(lab: LabUnderTest) {
  return {
    /** Does what `plumpos ctl --on` does, without starting Node.js beside the busy loops. */
    set: async (name: string, change: SettingsChange): Promise<void> => {
      const body = { on: [name], set: change };
      const [result] = (await lab.answer('head', '/v1/members/ctl', { body })) as ControlResult[];
      if (result?.error !== undefined) throw new Error(result.error);
    },
    untilN2HasOne: () =>
      lab.until(
        () => jobsOf(lab),
        (jobs) => jobs.some(({ host }) => host === 'n2') && jobs.every(({ state }) => state === 'running'),
      ),
  };
}
