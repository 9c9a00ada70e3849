// Programs for numerics and data analysis behave as docs/reference/applications.md says.
import { testApplications } from '../../helpers/applications/application-tests.ts';
import { NUMERIC } from '../../helpers/applications/numeric.ts';

testApplications(NUMERIC);
