import { useState } from "preact/hooks";
import { write } from "../../api/client";
import { usePoll } from "../../api/use_poll";
import { links, navigate, useQuery } from "../../state/location";
import { useWritable } from "../../state/session";
import { formatDuration, formatNumber, plural } from "../../text/format";
import { visible } from "../../text/visible";
import { Button, OpenForm } from "../../ui/controls";
import { Dialog } from "../../ui/dialog";
import { Card, Empty, Page, Stat } from "../../ui/layout";
import { Loaded } from "../../ui/loaded";
import { Pager, Table } from "../../ui/table";
import { KeyName } from "../../ui/text";
import { toast } from "../../ui/toast";

const PAGE_SIZE = 50;

const seconds = (count: number) => formatDuration(count * 1000);

export function LeaseList() {
  const offset = useQuery().number("offset");
  const polled = usePoll("/api/leases", { offset });
  return (
    <Page
      title="Leases"
      description="When a lease expires, its keys are deleted"
      actions={<OpenForm label="Lease ID" button="Open" onOpen={(id) => navigate(links.lease(id.trim()))} />}
    >
      <Loaded from={polled} ifDenied="To open a lease whose keys you may read, enter its ID above.">
        {({ leases, total }) =>
          total === 0 ? (
            <Empty icon="clock" title="There are no leases" command="lease grant 60">
              Service instances, locks and elections each keep a lease alive.
            </Empty>
          ) : (
            <>
              <Card>
                <Table
                  label="Leases"
                  rows={leases}
                  rowKey={(lease) => lease.id}
                  columns={[
                    {
                      title: "Lease",
                      cell: ({ id }) => (
                        <a class="mono" href={links.lease(id)}>
                          {id}
                        </a>
                      ),
                    },
                    { title: "Expires in", kind: "number", cell: (lease) => seconds(lease.remaining) },
                    { title: "TTL", kind: "number", cell: (lease) => seconds(lease.ttl) },
                  ]}
                />
              </Card>
              <Pager offset={offset} size={PAGE_SIZE} total={total} href={links.leases} />
            </>
          )
        }
      </Loaded>
    </Page>
  );
}

export function LeasePage() {
  const id = useQuery().text("id");
  const polled = usePoll("/api/lease", { id });
  const writable = useWritable();
  const [revoking, setRevoking] = useState(false);
  const revoke = async () => {
    await write("/api/lease/revoke", { id });
    toast(`Revoked lease ${id}`);
    navigate(links.leases());
  };
  return (
    <Page
      title={`Lease ${id}`}
      crumbs={[{ label: "Leases", href: links.leases() }]}
      actions={writable && polled.data && <Button onClick={() => setRevoking(true)}>Revoke</Button>}
    >
      <Loaded from={polled}>
        {({ remaining, ttl, key_count: count, keys }) => (
          <>
            <div class="stats compact">
              <Stat label="Expires in">{seconds(remaining)}</Stat>
              <Stat label="TTL">{seconds(ttl)}</Stat>
              <Stat label="Attached keys">{formatNumber(count)}</Stat>
            </div>
            {keys.length > 0 && (
              <Card>
                <Table
                  label="Attached keys"
                  rows={keys}
                  rowKey={(key) => key}
                  columns={[
                    {
                      title: "Key",
                      cell: (key) => (
                        <a href={links.key(key)}>
                          <KeyName value={key} />
                        </a>
                      ),
                    },
                  ]}
                />
              </Card>
            )}
            {count > keys.length && (
              <p class="muted">
                Showing {keys.length} of {plural(count, "key")}.
              </p>
            )}
          </>
        )}
      </Loaded>
      {revoking && (
        <Dialog
          title={`Revoke lease ${visible(id)}?`}
          confirm="Revoke"
          danger
          onConfirm={revoke}
          onClose={() => setRevoking(false)}
        >
          <p>
            All keys that are attached to the lease are deleted. Its client loses the locks, leaderships and service
            registrations that depend on it.
          </p>
        </Dialog>
      )}
    </Page>
  );
}
