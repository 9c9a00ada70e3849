// A 32-bit node has no nft and sends its rules to the kernel itself. The result must be what nft makes of them.
import test, { type ExecutionContext } from 'ava';
import { NAME_RULES } from '#runtime/jobs/job/linux/job-names.ts';
import { type Nft, nftProgram } from '#runtime/system/linux/net/nft.ts';
import { runNftDirect } from '#runtime/system/linux/net/nftables/nft-direct.ts';
import { expandLists } from '#runtime/system/linux/net/nftables/rules.ts';
import type { RunCommand } from '#runtime/system/linux/process/run-command.ts';
import { setFilter } from '#runtime/network/overlay/linux/overlay-filter.ts';
import { OverlayFirewall } from '#runtime/network/overlay/linux/overlay-firewall.ts';
import { Lan } from '../../helpers/network/lan.ts';
import { testTools } from '../../helpers/common/test-tools.ts';

const PREFIX = 'fd00:1:2:0';

/** A network namespace, one way to change its rules, and the real nft to list them. */
interface Side {
  readonly nft: Nft;
  readonly ruleset: () => Promise<string>;
}

const noProgram: RunCommand = async (program) => {
  throw new Error(`${program} was started`);
};

async function sides(t: ExecutionContext): Promise<{ real: Side; direct: Side }> {
  const lan = await Lan.make();
  t.teardown(() => lan[Symbol.asyncDispose]());
  const { file, args: first } = (await testTools('vm')).command('nft');
  const side = (name: 'real' | 'direct'): Side => {
    const host = lan.host(name);
    const program = nftProgram((_, args, options) => host.run(file, [...first, ...args], options));
    const nft: Nft =
      name === 'real'
        ? (commands) => program(commands.split('\n').flatMap(expandLists).join('\n'))
        : async (commands) => runNftDirect(host.namespace, commands);
    return { nft, ruleset: () => program('list ruleset\n') };
  };
  return { real: side('real'), direct: side('direct') };
}

test.serial("the overlay's filter and its elements are the same without nft", async (t) => {
  const { real, direct } = await sides(t);
  for (const { nft } of [real, direct]) {
    await setFilter(noProgram, PREFIX, true, nft);
    const firewall = new OverlayFirewall(nft);
    await firewall.placeJob('10.1.0.2', ['v1-1', 'pj0000000000ab']);
    await firewall.placeJob('10.1.0.2', ['v1-1']);
    await firewall.placeOwnJob('10.1.0.3', ['v2-1'], 1000);
    await firewall.placeOwnJob('10.1.0.3', ['v2-1'], 1001);
    await firewall.publish(8080, '10.1.0.2');
  }
  const expected = await real.ruleset();
  t.regex(expected, /policy drop;[^]*30000-32767/);
  t.is(await direct.ruleset(), expected);
});

test.serial("the rules for a job's name lookups are the same without nft", async (t) => {
  const { real, direct } = await sides(t);
  for (const { nft } of [real, direct]) {
    await nft('table ip older\n');
    await nft(NAME_RULES);
  }
  t.is(await direct.ruleset(), await real.ruleset());
});

test.serial('a restarted agent without nft keeps its filter and finds the jobs and ports in it', async (t) => {
  const { nft, ruleset } = (await sides(t)).direct;
  await setFilter(noProgram, PREFIX, false, nft);
  await new OverlayFirewall(nft).placeOwnJob('10.1.0.2', ['v1-1'], 1000);
  await new OverlayFirewall(nft).publish(8080, '10.1.0.2');
  await setFilter(noProgram, PREFIX, false, nft);
  const restarted = new OverlayFirewall(nft);
  t.deepEqual(await restarted.jobInterfaces('10.1.0.2'), ['v1-1']);
  t.regex(await ruleset(), /8080/);
  await restarted.unpublish(8080);
  await restarted.placeOwnJob('10.1.0.2', [], undefined);
  t.notRegex(await ruleset(), /8080|10\.1\.0\.2/);
});

test.serial('a command that is unknown or that the kernel refuses is named, and nothing changes', async (t) => {
  const { nft, ruleset } = (await sides(t)).direct;
  const chain = 'table ip t {\nchain c {\ntype filter hook input priority 0;\nudp sport 53 accept\n}\n}';
  await t.throwsAsync(nft(chain), { message: /cannot translate 'udp sport 53 accept'/ });
  await t.throwsAsync(nft('table ip t\nadd element ip t missing { 80 }'), {
    message: /refused 'add element ip t missing \{ 80 \}': no such file/i,
  });
  t.is(await ruleset(), '');
});
