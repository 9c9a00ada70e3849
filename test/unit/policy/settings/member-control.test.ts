// Which settings a node and a head accept from other members, and `ctl --on` over several members.
import test from 'ava';
import { changeOf } from '#runtime/tools/commands/ctl/ctl-members.ts';
import { CONTROL_CALLS } from '#runtime/common/model/member/member-control.ts';
import type { NodeView } from '#runtime/common/model/member/member.ts';
import type { JobSettings } from '#runtime/policy/settings/job-settings.ts';
import { controlFor, controlMembers } from '#runtime/policy/settings/member-control.ts';

/** The heads `here` and `other`, the node n1 and the dead node n2, as `here` controls them. */
function room() {
  const views = ['here', 'other', 'n1', 'n2'].map(
    (name, number) =>
      ({
        name,
        number,
        id: '',
        overlay: `@${name}`,
        addresses: [],
        kind: number < 2 ? 'head' : 'node',
        state: name === 'n2' ? 'dead' : 'alive',
      }) as unknown as NodeView,
  );
  const settings: Record<string, JobSettings> = {};
  const log: string[] = [];
  const opsOf = (overlay: string) => {
    const sweep = (name: string) => async () => (log.push(`${overlay} ${name}s`), { moved: 1, stayed: [] });
    const deps = {
      settings: {
        get: () => settings[overlay] ?? {},
        set: (patch: JobSettings) => (settings[overlay] = { ...settings[overlay], ...patch }),
      },
      events: { publish: (_: string, text: string) => void log.push(`${overlay}: ${text}`) },
      members: () => views.map((view) => ({ ...view, self: view.overlay === overlay })),
      unfit: () => undefined,
      migration: { status: {} },
      expel: sweep('expel'),
      bring: sweep('bring'),
    };
    return controlFor(deps, '@here');
  };
  const ctl = (on: string, ...args: string[]) =>
    controlMembers(views, opsOf, { on: on === 'all' ? on : on.split(','), ...changeOf(args) });
  return { ctl, settings, log };
}

test('a node accepts settings from any member, and a head only after ctl remote', async (t) => {
  const { ctl, settings, log } = room();
  const [here, other, n1, ...rest] = await ctl('all', 'block');
  t.deepEqual([here?.settings?.block, n1?.settings?.block, rest], [true, true, []]);
  t.regex(other?.error ?? '', /until its owner runs 'plumpos ctl remote'/);
  for (const name of ['expel', 'bring']) t.truthy((await ctl('other', name))[0]?.error);
  t.like((await ctl('other'))[0], { settings: { block: false, remote: false } }, 'anyone may read them');
  t.deepEqual([settings['@other'], log], [undefined, ['@n1: here requested block=true']]);
  settings['@other'] = { remote: true };
  t.like((await ctl('other', 'bring'))[0], { report: { moved: 1 } });
  t.like((await ctl('other'))[0], { settings: { lstay: true } });
  t.like((await ctl('other', 'nolstay'))[0], { settings: { lstay: false } });
});

test('no other setting passes the decoder of the call, or the command line', (t) => {
  for (const name of ['remote', 'brought', 'jobs', 'queue', 'lostTtlSeconds', 'yard'])
    t.throws(() => CONTROL_CALLS.ctlSet.args([{ [name]: 1 }], 'ctlSet'), { message: /is not known/ });
  t.throws(() => CONTROL_CALLS.ctlSet.args([{ speed: 0 }], 'ctlSet'));
  for (const args of [['remote'], ['set', 'jobs', '1'], ['block', 'x'], ['setspeed']])
    t.throws(() => changeOf(args), { code: 'PLUMP_USAGE' });
});

test('an unknown name changes nothing, and a dead member does not hold up the others', async (t) => {
  const { ctl, settings } = room();
  t.throws(() => ctl('n1,n9', 'stay'), { message: "no member is called 'n9'" });
  t.deepEqual(settings, {});
  t.like(await ctl('n2,n1', 'setspeed', '5000'), [{ error: 'its state is dead' }, { settings: { speed: 5000 } }]);
  t.is((await ctl('n1', 'setspeed', 'measured'))[0]?.settings?.speed, undefined);
});

test("a node gets its role and limits from another member, and its hours with the caller's time zone", async (t) => {
  const { ctl, settings, log } = room();
  await ctl('n1', 'role', 'adaptive');
  await ctl('n1', 'hours', 'mon-fri', '18-8,', 'sat-sun');
  const [n1] = await ctl('n1', 'set', 'cpu-limit', '50');
  t.like(n1?.settings, { role: 'adaptive', hours: 'mon-fri 18-8, sat-sun', cpuLimit: 50, idleSeconds: 300 });
  t.is(settings['@n1']?.zone?.[0]?.[1], 0 - new Date().getTimezoneOffset());
  t.is(log[1], '@n1: here requested hours=mon-fri 18-8, sat-sun');
  for (const args of [['role'], ['role', 'desk'], ['hours'], ['set', 'cpu-limit', '0'], ['set', 'idle', '5m']])
    t.throws(() => changeOf(args), { code: 'PLUMP_USAGE' });
});
