// Parsing, checking and writing map files.
import test from 'ava';
import { decodeText } from '#runtime/common/base/decode-text.ts';
import { mapNumbers, mapOf, mapText, parseLocatedMap, parseMap } from '#runtime/common/model/member/cluster-map.ts';
import type { NodeView } from '#runtime/common/model/member/member.ts';
import { memberEntry } from '../../../../helpers/network/member-room.ts';

test('the example maps of the openMosix HOWTO are parsed as openMosix did', (t) => {
  const each = parseMap('1 192.168.1.1 1\n2 192.168.1.2 1\n3 192.168.1.3 1\n4 192.168.1.4 1\n');
  const range = parseMap('# the room\n1 192.168.1.1 4 # four in a row\n');
  t.deepEqual(mapNumbers(range), mapNumbers(each));
  const alias = mapNumbers(parseMap('4 192.168.1.4 1\n4 192.168.10.10 ALIAS\n5\t192.168.10.11 0\n'));
  t.deepEqual(
    [...alias],
    [
      ['192.168.1.4', 4],
      ['192.168.10.10', 4],
      ['192.168.10.11', 5],
    ],
  );
  t.deepEqual(parseMap('1 node1 1'), [{ number: 1, host: 'node1', count: 1 }]);
  t.is(mapNumbers(parseMap('250 10.0.0.250 10')).get('10.0.1.3'), 259);
});

for (const [what, text, error] of [
  ['nothing', '# only a comment\n', /no entry/],
  ['two words', '1 10.0.0.1', /line 1 .*NUMBER ADDRESS COUNT/],
  ['four words', '\n1 10.0.0.1 1 x', /line 2/],
  ['number 0', '0 10.0.0.1 1', /numbers go from 1 to 65535/],
  ['a number too high', '65536 10.0.0.1 1', /numbers go from/],
  ['a range too high', '65535 10.0.0.1 2', /numbers go from/],
  ['no count', '1 10.0.0.1 many', /line 1/],
  ['a bad address', '1 10.0.0.256 1', /not the IPv4 address/],
  ['a prefix length', '1 10.0.0.1/24 1', /not the IPv4 address/],
  ['overlapping ranges', '1 10.0.0.1 4\n3 10.0.2.1 4', /^line 2 .* number 3 is already given to 10\.0\.0\.3 \(line 1/],
  ['one number for two names', '7 a 1\n7 b 1', /number 7 is already given to a /],
  ['a name with a count', '1 node1 4', /needs an address/],
] as const)
  test(`a map with ${what} is refused, with its line`, (t) => {
    t.throws(() => parseMap(text), { code: 'PLUMP_CONFIG', message: error });
  });

test('a map with a duplicate address, an unresolved name or too many members is refused', (t) => {
  t.throws(() => mapNumbers(parseMap('1 10.0.0.1 4\n9 10.0.0.3 1')), { message: /10\.0\.0\.3 is listed twice/ });
  t.throws(() => mapNumbers(parseMap('1 node1 1')), { message: /'node1' is not the address/ });
  t.throws(() => mapNumbers(parseMap('1 10.0.0.1 60000')), { message: /more than 4096/ });
});

test('a written map can be read back and gives each member its current number', (t) => {
  const view = (index: number, patch: Partial<NodeView>): NodeView => ({
    ...memberEntry(index),
    state: 'alive',
    addresses: [`10.0.0.${index}`],
    self: false,
    silentMs: 0,
    ...patch,
  });
  const text = mapText(
    mapOf([
      view(9, { number: 12, addresses: ['10.0.0.9', '10.1.0.9'] }),
      view(3, { number: 5 }),
      view(4, { state: 'dead' }),
      view(5, { number: 0 }),
    ]),
  );
  t.is(text, '5 10.0.0.3 1\n12 10.0.0.9 1\n12 10.1.0.9 ALIAS\n');
  t.is(mapNumbers(parseMap(text)).get('10.1.0.9'), 12);
});

test('errors in a map file name the file and the line', (t) => {
  const read = (text: string) => () => mapNumbers(parseLocatedMap(text, 'lab.map'));
  t.throws(read('1 10.0.0.1 4\n\n9 10.0.0.3 1'), { message: 'lab.map:3: 10.0.0.3 is listed twice' });
  t.throws(read('1 10.0.0.1 1\n1 10.0.0.2 1'), {
    message: 'lab.map:2: number 1 is already given to 10.0.0.1 (lab.map:1)',
  });
});

test('a map keeps all its lines in every common encoding and with every line end', (t) => {
  const text = '1 10.0.0.1 2 # first\n3 10.0.1.1 1\n';
  const utf16 = Buffer.from(`\ufeff${text}`, 'utf16le');
  const files = [`\ufeff${text}`, text.replaceAll('\n', '\r\n'), text.replaceAll('\n', '\r')].map((variant) =>
    Buffer.from(variant),
  );
  for (const bytes of [...files, utf16, Buffer.from(utf16).swap16()])
    t.is(mapText(parseMap(decodeText(bytes))), '1 10.0.0.1 2\n3 10.0.1.1 1\n');
});
