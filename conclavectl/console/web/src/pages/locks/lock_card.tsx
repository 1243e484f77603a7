import type { Contender, Lock } from "../../api/types";
import { links } from "../../state/location";
import { useWritable } from "../../state/session";
import { formatDuration, formatNumber } from "../../text/format";
import { keyText, visible } from "../../text/visible";
import { Button } from "../../ui/controls";
import { Card } from "../../ui/layout";
import { Badge } from "../../ui/status";
import { Table } from "../../ui/table";
import { Ago, KeyName, None, Optional, Text } from "../../ui/text";

/** Empty if the client recorded nothing about itself. A candidate in an election is known by its value. */
export function clientOf({ host, pid, value }: Contender): string {
  return [host, pid && `PID ${pid}`].filter(Boolean).join(", ") || value;
}

function HeldFor({ contender: { holds, seen_holding_ms: seen } }: { contender: Contender }) {
  if (!holds || seen === null) return <None />;
  return (
    <span class="nowrap" title={`The console first saw this holder at ${new Date(seen).toLocaleString()}`}>
      at least {formatDuration(Date.now() - seen)}
    </span>
  );
}

export function LockCard({ lock, onRelease }: { lock: Lock; onRelease: (holder: Contender) => void }) {
  const writable = useWritable();
  const name = visible(keyText(lock.name));
  const waiters = lock.contenders.filter((contender) => !contender.holds);
  const election = lock.kind === "election";
  const state = (contender: Contender) => (
    <span class="tags">
      {contender.holds ? (
        <Badge tone="good" icon={election ? "star" : "lock"}>
          {election ? "leader" : "holder"}
        </Badge>
      ) : (
        <Badge tone="neutral" icon="clock">
          waiter {waiters.indexOf(contender) + 1}
        </Badge>
      )}
      {contender.shared && <span class="tag">shared</span>}
    </span>
  );
  const release = (contender: Contender) =>
    contender.holds && (
      <Button kind="small" label={`Force release of ${name}`} onClick={() => onRelease(contender)}>
        Force release
      </Button>
    );
  return (
    <div class="lock">
      <Card
        title={
          <>
            <KeyName value={lock.name} /> <span class="tag">{lock.kind}</span>
          </>
        }
        actions={
          lock.value && (
            <span>
              <span class="muted">Value </span>
              <code>
                <Text value={lock.value} />
              </code>
            </span>
          )
        }
      >
        <Table
          label={name}
          rows={lock.contenders}
          rowKey={(contender) => `${contender.key} ${contender.token}`}
          columns={[
            { title: "State", cell: state },
            { title: "Client", cell: (contender) => <Optional value={clientOf(contender)} /> },
            { title: "Fencing token", kind: "number", cell: ({ token }) => token },
            { title: "Requested", cell: (contender) => <Ago ms={contender.requested_ms} /> },
            { title: "Held for", cell: (contender) => <HeldFor contender={contender} /> },
            {
              title: "Lease",
              cell: ({ lease }) => (
                <a class="mono nowrap" href={links.lease(lease)}>
                  {lease}
                </a>
              ),
            },
            writable && { title: "Actions", kind: "actions", cell: release },
          ]}
        />
        {lock.contender_count > lock.contenders.length && (
          <p class="padded muted">{formatNumber(lock.contender_count - lock.contenders.length)} more are not shown.</p>
        )}
      </Card>
    </div>
  );
}
