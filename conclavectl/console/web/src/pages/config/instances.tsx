import type { ConfigInstance, ConfigStatus } from "../../api/types";
import { links } from "../../state/location";
import { shellWord } from "../../text/visible";
import { Card, Empty } from "../../ui/layout";
import { Badge } from "../../ui/status";
import { Table } from "../../ui/table";
import { None, pairs, Tags, Text } from "../../ui/text";

const STATES = {
  applied: { tone: "good" },
  pending: { tone: "neutral", icon: "clock" },
  rejected: { tone: "bad" },
  drifted: { tone: "warning" },
} as const;

const LISTED_AT_MOST = 500;

function State({ state, canary, reason }: ConfigInstance) {
  return (
    <>
      <span class="tags">
        <Badge {...STATES[state]}>{state}</Badge>
        {canary && (
          <Badge tone="info" icon="flag">
            canary
          </Badge>
        )}
      </span>
      {reason && (
        <div class="detail">
          <Text value={reason} multiline />
        </div>
      )}
    </>
  );
}

export function Instances({ status: { prefix, instances } }: { status: ConfigStatus }) {
  if (instances.length === 0) {
    return (
      <Empty
        icon="services"
        title="No instances report their release"
        command={`config sync ${shellWord(prefix)} ./config --id web-1`}
      >
        A reloader that opts in to adoption is listed here with the release that it runs, or its reason for rejecting
        one.
      </Empty>
    );
  }
  const release = (number: number | null) =>
    number === null ? (
      <None />
    ) : (
      <a class="nowrap" href={links.release(prefix, number)}>
        Release {number}
      </a>
    );
  return (
    <>
      <Card>
        <Table
          label="Instances"
          rows={instances}
          rowKey={(instance) => instance.id}
          columns={[
            {
              title: "Instance",
              cell: ({ id }) => (
                <strong>
                  <Text value={id} />
                </strong>
              ),
            },
            { title: "State", cell: (instance) => <State {...instance} /> },
            { title: "Running", cell: ({ running }) => release(running) },
            { title: "Target", cell: ({ target }) => release(target) },
            { title: "Labels", cell: ({ labels }) => <Tags values={pairs(labels)} /> },
          ]}
        />
      </Card>
      {instances.length >= LISTED_AT_MOST && (
        <p class="muted">The first {LISTED_AT_MOST} instances are shown, starting with rejected and pending ones.</p>
      )}
    </>
  );
}
