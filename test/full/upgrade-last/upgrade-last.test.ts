// A head of the release b667a0ed is upgraded.
import { nativeOr } from '../../helpers/lab/lab.ts';
import { testUpgradeFrom } from '../../helpers/tools/upgraded-head.ts';

testUpgradeFrom({
  commit: 'b667a0ed',
  labOptions: nativeOr('--memory', 'head=1536'),
  hasHomefs: true,
  notice: '',
  hasConfinement: true,
});
