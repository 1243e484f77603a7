import type { Finding, Member } from "../../api/types";
import { usePoll } from "../../api/use_poll";
import { formatBytes, formatNumber, sentence } from "../../text/format";
import { Card, Page, Stat } from "../../ui/layout";
import { Loaded } from "../../ui/loaded";
import { Badge, Notice, type Tone } from "../../ui/status";
import { Text } from "../../ui/text";
import { Chart } from "./chart";
import { Clients } from "./clients";
import { Members } from "./members";

const SEVERITIES: [Finding["severity"], Tone][] = [
  ["critical", "bad"],
  ["warning", "warning"],
  ["unknown", "neutral"],
  ["ok", "good"],
];

function Summary({ members }: { members: Member[] }) {
  const statuses = members.flatMap((member) => member.status ?? []);
  const leader = members.find((member) => member.role === "leader");
  const largest = [...statuses].sort((a, b) => b.size_bytes - a.size_bytes)[0];
  const alarms = [...new Set(statuses.flatMap((status) => status.alarms))];
  const down = members.length - statuses.length;
  return (
    <>
      {alarms.length > 0 && (
        <Notice tone="bad" title={`Active alarms: ${alarms.join(", ")}`}>
          <p>
            Remove the cause, then run <code>conclavectl alarm disarm</code>.
          </p>
        </Notice>
      )}
      <div class="stats">
        <Stat label="Members" detail={down ? <Badge tone="bad">{down} unreachable</Badge> : "All reachable"}>
          {statuses.length} of {members.length}
        </Stat>
        <Stat
          label="Leader"
          detail={leader?.status ? `Term ${leader.status.term}` : <Badge tone="bad">No leader</Badge>}
        >
          <Text value={leader ? leader.name || leader.id : "–"} />
        </Stat>
        <Stat label="Revision" detail={largest && (alarms.length ? <Badge tone="bad">Alarm</Badge> : "No alarms")}>
          {largest ? formatNumber(Math.max(...statuses.map((status) => status.revision))) : "–"}
        </Stat>
        <Stat
          label="Database size"
          detail={largest?.quota_bytes ? `Quota ${formatBytes(largest.quota_bytes)}` : "Quota unknown"}
        >
          {largest ? formatBytes(largest.size_bytes) : "–"}
        </Stat>
      </div>
    </>
  );
}

function Findings({ findings }: { findings: Finding[] }) {
  return (
    <Card title="Health checks" actions={<code class="muted">conclavectl doctor</code>}>
      {findings.length === 0 && <p class="padded muted">No checks have run yet.</p>}
      <ul class="findings">
        {SEVERITIES.flatMap(([severity, tone]) =>
          findings
            .filter((finding) => finding.severity === severity)
            .map(({ check, message, advice }) => (
              <li key={`${check} ${message}`}>
                <Badge tone={tone}>{severity}</Badge>
                <strong>{check}</strong>
                <div>
                  <Text value={sentence(message)} />
                  {advice && (
                    <p class="muted">
                      <Text value={sentence(advice)} multiline />
                    </p>
                  )}
                </div>
              </li>
            )),
        )}
      </ul>
    </Card>
  );
}

export function OverviewPage() {
  const overview = usePoll("/api/overview", {});
  return (
    <Page title="Overview" description={overview.data?.cluster_id && `Cluster ${overview.data.cluster_id}`}>
      <Loaded from={overview} ifDenied="The other pages show the data that your roles may read.">
        {({ members, findings, clients, traffic }) => (
          <>
            <Summary members={members} />
            <div class="charts">
              <Chart
                title="Request rate"
                hint="Client requests per second, summed over all members."
                unit="/s"
                times={traffic.time_ms}
                series={{ Requests: traffic.requests_per_second }}
              />
              <Chart
                title={traffic.latency_source === "probes" ? "Health check latency" : "Request latency"}
                hint={
                  traffic.latency_source === "probes"
                    ? "To chart all requests, start the members with --metrics=extensive."
                    : "Percentiles of the client requests of all members."
                }
                unit=" ms"
                times={traffic.time_ms}
                series={{ p50: traffic.p50_ms, p99: traffic.p99_ms }}
              />
            </div>
            <Members members={members} />
            <Findings findings={findings} />
            <Clients clients={clients} />
          </>
        )}
      </Loaded>
    </Page>
  );
}
