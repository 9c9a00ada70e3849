// A head of the release 1f9c6b28, whose jobs used NFS, is upgraded.
import { testUpgradeFrom } from '../../helpers/tools/upgraded-head.ts';

testUpgradeFrom({
  commit: '1f9c6b28',
  labOptions: ['--memory', 'head=1536'],
  hasHomefs: false,
  notice: 'plumpos resume: an earlier release wrote this checkpoint, so its files cannot be checked',
});
