// Renders the response of GET /metrics.
import { metric } from '../../common/base/prometheus.ts';
import type { MemberState } from '../../common/model/member/member.ts';
import type { AgentApi } from './agent-api.ts';

const STATES: readonly MemberState[] = ['alive', 'suspect', 'dead', 'left', 'incompatible'];

/** Returns this member's metrics in the Prometheus text format. */
export function metricsText(api: AgentApi): string {
  const status = api.status();
  const nodes = api.nodes();
  const usage = process.cpuUsage();
  const build = `version="${label(status.version)}",image="${label(status.image)}",kernel="${label(status.kernel)}"`;
  return [
    ...metric('build_info', 'gauge', 'Version, image and kernel of this member', [[build, 1]]),
    ...metric('joined', 'gauge', '1 while this member is in the cluster', [['', Number(status.phase === 'joined')]]),
    ...metric(
      'members',
      'gauge',
      'Members in each state, as seen by this member',
      STATES.map((state) => [`state="${state}"`, nodes.filter((node) => node.state === state).length]),
    ),
    ...metric(
      'nic_carrier',
      'gauge',
      '1 if the NIC has a carrier',
      status.nics.map((nic) => [`nic="${label(nic.name)}"`, Number(nic.carrier)]),
    ),
    ...metric(
      'check_ok',
      'gauge',
      '1 if this check of plumpos status passes',
      status.checks.map((check) => [`check="${check.name}"`, Number(check.ok)]),
    ),
    ...metric('speed', 'gauge', 'Speed of one CPU; the reference CPU has 10000', [['', status.speed]]),
    ...metric('uptime_seconds', 'gauge', 'Time since this machine booted', [['', status.uptimeSeconds]]),
    ...metric('process_resident_memory_bytes', 'gauge', 'Resident memory of the agent', [
      ['', process.memoryUsage.rss()],
    ]),
    ...metric('process_cpu_seconds_total', 'counter', 'CPU time of the agent', [
      ['', (usage.user + usage.system) / 1e6],
    ]),
    ...Object.entries(api.counters()).flatMap(([name, value]) =>
      metric(name, 'counter', 'Count since the service started', [['', value]]),
    ),
    ...api.jobMetrics(),
    '',
  ].join('\n');
}

function label(text: string): string {
  return text.replace(/["\\\n]/g, (character) => (character === '\n' ? '\\n' : `\\${character}`));
}
