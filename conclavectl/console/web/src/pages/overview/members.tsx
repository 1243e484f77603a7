import type { Member } from "../../api/types";
import { formatBytes, formatNumber } from "../../text/format";
import { Card } from "../../ui/layout";
import { Badge, Bar } from "../../ui/status";
import { Table } from "../../ui/table";
import { None, Optional, Text } from "../../ui/text";

const ROLES = {
  leader: { tone: "info", icon: "star" },
  follower: { tone: "good" },
  learner: { tone: "neutral" },
  unreachable: { tone: "bad" },
} as const;

function Size({ status }: Member) {
  if (!status) return <None />;
  const { size_bytes: size, quota_bytes: quota } = status;
  return (
    <div class="nowrap">
      {formatBytes(size)}
      {quota > 0 && <span class="muted"> of {formatBytes(quota)}</span>}
      <div class="detail">{formatBytes(status.in_use_bytes)} in use</div>
      {quota > 0 && <Bar total={Math.max(size, quota)} parts={{ [size > 0.8 * quota ? "bad" : "info"]: size }} />}
    </div>
  );
}

function Role({ role, status }: Member) {
  return (
    <span class="tags">
      <Badge {...ROLES[role]}>{role}</Badge>
      {status?.alarms.map((alarm) => (
        <Badge key={alarm} tone="bad">
          {alarm}
        </Badge>
      ))}
    </span>
  );
}

function Endpoint({ endpoint, error }: Member) {
  return (
    <>
      <code>
        <Optional value={endpoint} />
      </code>
      {error && (
        <div class="detail">
          <Text value={error} />
        </div>
      )}
    </>
  );
}

export function Members({ members }: { members: Member[] }) {
  return (
    <Card title="Members">
      <Table
        label="Members"
        rows={members}
        rowKey={(member) => `${member.id} ${member.endpoint}`}
        columns={[
          {
            title: "Name",
            cell: ({ name, id }) => (
              <>
                <strong>
                  <Optional value={name} />
                </strong>
                <div class="detail mono nowrap">{id}</div>
              </>
            ),
          },
          { title: "Role", cell: (member) => <Role {...member} /> },
          { title: "Endpoint", cell: (member) => <Endpoint {...member} /> },
          { title: "Version", cell: ({ status }) => <Optional value={status?.version ?? ""} /> },
          {
            title: "Revision",
            kind: "number",
            cell: ({ status }) => (status ? formatNumber(status.revision) : <None />),
          },
          { title: "Lag", kind: "number", cell: ({ status }) => (status ? formatNumber(status.lag) : <None />) },
          { title: "Size", cell: (member) => <Size {...member} /> },
        ]}
      />
    </Card>
  );
}
