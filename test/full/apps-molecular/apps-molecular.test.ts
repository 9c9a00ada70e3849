// Programs of chemistry and biology behave as docs/reference/applications.md says.
import { testApplications } from '../../helpers/applications/application-tests.ts';
import { MOLECULAR } from '../../helpers/applications/molecular.ts';

testApplications(MOLECULAR);
