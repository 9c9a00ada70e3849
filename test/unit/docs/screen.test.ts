// Checks, and on request regenerates, the picture of a node's screen in the guide.
import { readFileSync, writeFileSync } from 'node:fs';
import test from 'ava';
import { screenText } from '#runtime/agent/screen.ts';
import { SEEN_MEMBERS } from '../../helpers/docs/seen-members.ts';
import { terminalSvg } from '../../helpers/docs/terminal-svg.ts';

const file = new URL('../../../docs/screen.svg', import.meta.url);
const script = new URL('../../../rootfs/root/usr/lib/plumpos/boot/screen', import.meta.url);

test("docs/screen.svg matches what a node's screen shows", (t) => {
  const nodes = SEEN_MEMBERS.map((member) => ({ ...member, self: member.name === 'n1' }));
  const status = {
    ...nodes.find(({ self }) => self),
    phase: 'joined',
    role: 'single',
    version: '7.0.0',
    image: '71f0f41ad7bfad58',
    kernel: '6.12.124+deb13-amd64',
    hasSecret: true,
    nics: [{ name: 'eth0', state: 'leased', carrier: true, address: '192.168.1.31', prefix: 24 }],
    checks: [],
    members: nodes.filter(({ state }) => state === 'alive').length,
  };
  const [, keys] = /^keys='(.*)'$/m.exec(readFileSync(script, 'utf8'));
  const lines = `${screenText(status, nodes)}\n${keys}`.split('\n').map((text) => ({ seconds: 0, text }));
  const picture = terminalSvg("A node's screen", lines);
  if (process.env['PLUMPOS_WRITE_DOCS'] === '1') writeFileSync(file, picture);
  t.is(readFileSync(file, 'utf8'), picture, "regenerate it: PLUMPOS_WRITE_DOCS=1 ./plumpos test unit --match 'docs/*'");
});
