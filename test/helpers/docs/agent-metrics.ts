// The metrics of an agent that has one NIC, two migrations and a queue.
import type { AgentApi } from '#runtime/agent/http/agent-api.ts';
import { metricsText } from '#runtime/agent/http/metrics.ts';
import { serviceCounters } from '#runtime/agent/counters.ts';
import { JobMetrics } from '#runtime/common/model/job/job-metrics.ts';

export function agentMetrics(): string {
  const jobs = new JobMetrics();
  const observe = (type: string, fields = {}) => jobs.observe({ seq: 1, time: '', text: '', type, fields });
  observe('job.moved', { frozenMs: 100, bytes: 1000, why: 'load' });
  observe('job.moved', { frozenMs: 90_000, bytes: 24 });
  observe('job.stays');
  const nics = [{ name: 'eth"0', carrier: true }];
  const status = {
    version: '7',
    image: 'a\\b',
    kernel: '6',
    speed: 1,
    uptimeSeconds: 2,
    nics,
    checks: [{ name: 'key', ok: true }],
  };
  return metricsText({
    status: () => status,
    nodes: () => [],
    counters: () => serviceCounters({} as never, { count: 3 } as never),
    jobMetrics: () => jobs.lines({ running: 4, queued: 17 }),
  } as unknown as AgentApi);
}
