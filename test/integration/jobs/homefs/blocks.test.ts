// Hosts pass blocks of home's files on, and no host can make another one read a wrong byte.
import test from 'ava';
import { BLOCK_FOUND, BLOCK_MISSING, BlockProxy, TICKET_BYTES } from '../../../helpers/jobs/block-proxy.ts';
import { HomefsRig, type Host } from '../../../helpers/jobs/homefs-rig.ts';

const MB = 2 ** 20;
const INPUT_MB = 16;

async function rigWithInput(): Promise<HomefsRig> {
  const rig = await HomefsRig.open();
  await rig.sh(`head -c ${INPUT_MB * MB + 1234} /dev/urandom >home/input`);
  return rig;
}

/** The number of times that home has sent the input to this host. */
const copiesTo = ({ link }: Host) => link.bytesFromHome / (INPUT_MB * MB);
const compare = (rig: HomefsRig, host: string) => rig.sh(`cmp ${host}/input home/input`);

test.serial('home sends an input about once to four hosts that read it at once, each in its own way', async (t) => {
  await using rig = await rigWithInput();
  const hosts: Host[] = [];
  for (const name of ['a', 'b', 'c', 'd']) hosts.push(await rig.addHost({ [name]: 'home' }));
  const mapped = `import mmap, sys; sys.stdout.buffer.write(mmap.mmap(0, 0, prot=mmap.PROT_READ))`;
  const script = `cat a/input | cksum & python3 -c '${mapped}' <b/input | cksum &
    dd if=c/input bs=20k status=none | cksum & { head -c 12288 d/input; tail -c +12289 d/input; } | cksum & wait`;
  t.is(await rig.sh(script), (await rig.sh('cksum <home/input')).repeat(4));
  const copies = hosts.reduce((sum, host) => sum + copiesTo(host), 0);
  t.log(copies);
  t.true(copies < 2, `${copies} copies`);
  t.true(Math.abs(rig.traffic().bytes / (INPUT_MB * MB) - copies) < 0.1, 'home counts what it has sent');
  t.is(rig.log, '');
});

test.serial('a host on Wi-Fi neither fetches nor serves blocks, and one with a slow NIC only fetches', async (t) => {
  await using rig = await rigWithInput();
  const copies = [];
  for (const [index, role] of (['alone', 'takes', 'passes', 'alone', 'takes'] as const).entries()) {
    const host = await rig.addHost({ [`host${index}`]: 'home' }, { role });
    t.is(await compare(rig, `host${index}`), '');
    copies.push(Math.round(copiesTo(host)));
  }
  t.deepEqual(copies, [1, 1, 1, 1, 0]);
});

for (const behaviour of ['hangs', 'dies', 'lies'] as const)
  test.serial(`a holder that ${behaviour} causes no wrong byte, and is not asked again`, async (t) => {
    await using rig = await rigWithInput();
    using proxy = await BlockProxy.open();
    await rig.addHost({ faulty: 'home' }, { proxy });
    await rig.sh('cp home/input home/second; cat faulty/input faulty/second >/dev/null');
    proxy.behaviour = () => behaviour;
    await rig.addHost({ asker: 'home' });
    t.is(await compare(rig, 'asker'), '');
    const asked = proxy.tickets.length;
    t.true(asked > 0 && asked <= 8, `each of the eight threads asks at most once, not ${asked} times in all`);
    t.is(await rig.sh('cmp asker/second home/second'), '');
    t.is(proxy.tickets.length, asked);
    const third = await rig.addHost({ third: 'home' });
    t.is(await compare(rig, 'third'), '');
    t.true(copiesTo(third) < 0.5, 'the third host uses the second one');
    t.is(rig.log, '');
  });

test.serial('the holder of a killed server is not asked', async (t) => {
  await using rig = await rigWithInput();
  using proxy = await BlockProxy.open();
  const fenced = await rig.addHost({ fenced: 'home' }, { proxy });
  await rig.addHost({ asker: 'home' });
  t.is(await compare(rig, 'fenced'), '');
  await rig.asRoot(`kill -9 ${fenced.server.pid}; while [ -e /proc/${fenced.server.pid} ]; do sleep 0.1; done`);
  t.is(await compare(rig, 'asker'), '');
  t.is(proxy.tickets.length, 0);
});

test.serial('a holder serves only what a ticket of home names, and nothing once it has rested', async (t) => {
  await using rig = await rigWithInput();
  using proxy = await BlockProxy.open();
  const { port } = await rig.addHost({ holder: 'home' }, { proxy });
  await rig.addHost({ asker: 'home' });
  t.is(await rig.sh('cmp holder/input home/input; cmp asker/input home/input'), '');
  const ticket = proxy.tickets[0]!;
  t.is(await proxy.present(ticket), BLOCK_FOUND);
  for (let at = 0; at < TICKET_BYTES; at++) {
    const changed = Buffer.from(ticket);
    changed.writeUInt8(ticket.readUInt8(at) ^ 0x10, at);
    t.is(await proxy.present(changed), BLOCK_MISSING, `byte ${at}`);
  }
  await rig.asRoot(`./homefs rest ${port}`);
  t.regex(await compare(rig, 'holder'), /Permission denied/);
  t.is(await proxy.present(ticket), BLOCK_MISSING);
  await rig.asRoot(`./homefs wake ${port}`);
  t.is(await rig.sh('stat -f holder >/dev/null; cp home/input home/second; cmp holder/second home/second'), '');
  t.is(await proxy.present(ticket), BLOCK_MISSING);
  proxy.bytes = 0;
  t.is(await rig.sh('cmp asker/second home/second'), '');
  t.true(proxy.bytes > (INPUT_MB * MB) / 2, 'it serves the blocks of the next job');
});

test.serial('a change that leaves all times as they are reaches a host whose holder has the old bytes', async (t) => {
  await using rig = await rigWithInput();
  await rig.addHost({ holder: 'home' });
  await rig.addHost({ asker: 'home' });
  const program = `import mmap, subprocess
file = open('home/input', 'r+b')
pages = mmap.mmap(file.fileno(), 0)
for byte, host in [(1, 'holder'), (2, 'asker')]:
    pages[::1 << 20] = bytes([byte]) * ${INPUT_MB + 1}
    print(subprocess.call(['cmp', host + '/input', 'home/input']))`;
  t.is(await rig.sh(`python3 -c "${program}"`), '0\n0\n');
  t.is(rig.log, '');
});

test.serial('a host gets no block of a file that the user may no longer read', async (t) => {
  await using rig = await rigWithInput();
  await rig.addHost({ holder: 'home' });
  await rig.addHost({ asker: 'home' });
  const script = 'cmp holder/input home/input; chmod 0 home/input; head -c 1 asker/input';
  t.regex(await rig.sh(script), /^head: .*Permission denied\n$/);
});

test.serial('a slow link carries text compressed in both directions, and home counts it as busy', async (t) => {
  await using rig = await HomefsRig.open();
  await rig.sh('seq 600000 >home/text');
  const { link } = await rig.addHost({ host: 'home' });
  link.bytesPerMs = 1000;
  t.is(await rig.sh('cmp host/text home/text; cat home/text | cat >host/copy; cmp home/copy home/text'), '');
  const size = Number(await rig.sh('stat -c %s home/text'));
  t.true(link.bytesFromHome < size / 2, `${link.bytesFromHome} of ${size} bytes from home`);
  t.is(await rig.sh('cat home/text | cat >host/second; cmp home/second home/text'), '');
  t.true(link.bytesToHome < 1.5 * size, `${link.bytesToHome} bytes to home for two copies of ${size}`);
  t.true(rig.traffic().busyMs > 0);
});
