// Tests `plumpos serve` and `plumpos admit` on a LAN of network namespaces, with a real dnsmasq.
import { readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import path from 'node:path';
import { setTimeout as wait } from 'node:timers/promises';
import test from 'ava';
import { listenInside } from '#runtime/network/overlay/linux/namespace-sockets.ts';
import { bootRoom, macOf, ROOT_BYTES } from '../../helpers/tools/boot-room.ts';
import { Dnsmasq } from '../../helpers/network/dnsmasq.ts';
import type { LanHost } from '../../helpers/network/lan.ts';

const SERVE = ['serve', '--interface', 'eth0'];
const KEY = ['--key', 'cluster.key'];

/** The status of an HTTP request for this exact path. */
async function statusOf(from: LanHost, file: string): Promise<string> {
  const script = `http.get({ host: '10.9.0.1', port: 7911, path: process.argv[1] }, (r) => process.exit(console.log(r.statusCode)))`;
  return (await from.run(process.execPath, ['-e', script, file], { timeoutMs: 120_000 })).trim();
}

test('admit --all gives the key to the PC that serve booted, and a code gives it to another', async (t) => {
  const room = await bootRoom(t);
  const serve = room.plumpos(SERVE);
  await serve.prints(/Switch the PCs on/);
  const [booted, uninvited] = [await room.pc(11, 'pxe'), await room.pc(12, 'cd')];
  await booted.prints(/"code"/);
  t.regex(booted.output.text, new RegExp(`"offered":"0.0.0.0"[^]*"loaded":${ROOT_BYTES}`));
  const [, code = ''] = await uninvited.prints(/"code":"(.*)"/);
  await serve.prints(new RegExp(`${macOf(11)}  UEFI  10.9.0.11  pc-11  booted`));

  const [listed, declined] = await Promise.all([
    room.plumpos(['admit']).ended,
    room.plumpos(['admit', '--all', ...KEY], 'n\n').ended,
  ]);
  t.regex(listed.text, /pc-11 +10.9.0.11 [^]*pc-12 +10.9.0.12 /);
  t.false(listed.text.includes(code.slice(4)));
  t.is(declined.status, 1);
  t.notRegex(booted.output.text, /secret/);

  const wrongCode = code.slice(0, -1) + (code.endsWith('A') ? 'B' : 'A');
  const [all, wrong] = await Promise.all([
    room.plumpos(['admit', '--all', ...KEY], 'y\n').ended,
    room.plumpos(['admit', wrongCode, ...KEY]).ended,
  ]);
  t.is(all.status, 0, all.text);
  t.notRegex(all.text, /pc-12/);
  t.is((await booted.prints(/"secret":"(.*)"/))[1], room.secret);
  t.is(wrong.status, 78, wrong.text);
  t.notRegex(uninvited.output.text, /secret/);

  t.is((await room.plumpos(['admit', ...code.toLowerCase().split('-'), ...KEY]).ended).status, 0);
  t.is((await uninvited.prints(/"secret":"(.*)"/))[1], room.secret);
  serve.child.kill('SIGINT');
  t.is((await serve.ended).status, 0);
});

test('serve drops root, offers only its tree to the PCs of --only, and leaves nothing after SIGKILL', async (t) => {
  const room = await bootRoom(t);
  symlinkSync('../../cluster.key', path.join(room.directory, 'final/pxe/link'));
  writeFileSync(path.join(room.directory, 'final/pxe/plumpos/config.json'), '{"join":"X"}');
  const serve = room.plumpos([...SERVE, '--only', macOf(11)]);
  await serve.prints(/warning: these files contain the cluster key[^]*Switch the PCs on/);
  const sockets = () => room.server.run('ss', ['-Hlnp', '--tcp', '--udp']);
  const pids = new Set((await sockets()).match(/(?<=pid=)\d+/g));
  t.is(pids.size, 2);
  for (const pid of pids) t.regex(readFileSync(`/proc/${pid}/status`, 'latin1'), /^Uid:(\t65534){4}$/m);

  const invited = await room.host(11);
  t.is(await statusOf(invited, '/root.cpio'), '200');
  for (const file of ['/link', '/../head.tar.zst']) t.is(await statusOf(invited, file), '404', file);
  t.is(await statusOf(await room.host(12), '/root.cpio'), '403');
  const other = await room.pc(13, 'pxe');
  await serve.prints(new RegExp(`${macOf(13)}  UEFI  ignored`));
  await wait(1000);
  t.is(other.output.text, '');

  serve.child.kill('SIGKILL');
  while ((await sockets()) !== '') await wait(100);
});

test('serve --dhcp hands out addresses on a bare switch, and refuses beside another server', async (t) => {
  const room = await bootRoom(t);
  const args = [...SERVE, '--dhcp', '10.9.0.50-10.9.0.59'];
  {
    await using _other = await Dnsmasq.start(await room.host(2), [
      'interface=eth0',
      'dhcp-range=10.9.0.100,10.9.0.110',
    ]);
    t.like(
      await room
        .plumpos(args)
        .ended.then((end) => ({ ...end, named: end.text.includes('10.9.0.2 already hands out') })),
      {
        status: 75,
        named: true,
      },
    );
  }
  await room.plumpos(args).prints(/Switch the PCs on/);
  t.regex((await (await room.pc(11, 'pxe')).prints(/"offered":"(.*)"/))[1] ?? '', /^10\.9\.0\.5\d$/);
});

test('bad input to serve gets one error', async (t) => {
  const room = await bootRoom(t);
  const refuses = async (args: string[], status: number, message: RegExp) => {
    const end = await room.plumpos(args).ended;
    t.is(end.status, status, end.text);
    t.regex(end.text, message);
    t.is(end.text.match(/^plumpos: /gm)?.length, 1, end.text);
  };
  await refuses(['serve', '--interface', 'eth7'], 78, /no interface 'eth7'/);
  await refuses(['admit', '--all', ...KEY], 78, /'plumpos serve' is not running/);
  await using web = createServer();
  listenInside(room.server.namespace, web, '::', 8080);
  await refuses([...SERVE, '--port', '8080'], 75, /TCP port 8080 of 10.9.0.1 is in use/);
  const first = room.plumpos(SERVE);
  await first.prints(/Switch the PCs on/);
  await refuses([...SERVE, '--port', '8081'], 75, /another 'plumpos serve' is running/);
  rmSync(path.join(room.directory, 'final'), { recursive: true });
  await refuses(SERVE, 78, /there is no .*final\/pxe/);
});
