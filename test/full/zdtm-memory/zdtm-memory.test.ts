// CRIU's zdtm tests of mappings and their contents pass after a capture and a migration.
import { testZdtm } from '../../helpers/zdtm-tests.ts';

testZdtm('cow00 grow_map02 grow_map03 maps02 maps05 maps06 maps_file_prot mem-touch mprotect00'.split(' '));
