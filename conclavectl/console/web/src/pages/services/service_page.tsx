import { useState } from "preact/hooks";
import { write } from "../../api/client";
import type { Instance, Overridden } from "../../api/types";
import { useAction } from "../../api/use_action";
import { usePoll } from "../../api/use_poll";
import { links, navigate, rooted, useQuery } from "../../state/location";
import { useWritable } from "../../state/session";
import { plural, sentence } from "../../text/format";
import { visible } from "../../text/visible";
import { Button, SearchInput } from "../../ui/controls";
import { Card, Empty, Page } from "../../ui/layout";
import { Loaded } from "../../ui/loaded";
import { Failure, Notice } from "../../ui/status";
import { type Column, Pager, Table } from "../../ui/table";
import { Ago, Optional, pairs, Tags, Text } from "../../ui/text";
import { toast } from "../../ui/toast";
import { HealthCounts, InstanceHealth } from "./health";
import { OrphanedOverrides } from "./orphaned";
import { UnreadableRecords } from "./unreadable";
import { Unregistered } from "./unregistered";
import { WeightDialog } from "./weight_dialog";

const PAGE_SIZE = 100;

const COLUMNS: Column<Instance>[] = [
  {
    title: "Instance",
    cell: ({ id, address }) => (
      <>
        <strong>
          <Text value={id} />
        </strong>
        <div class="detail mono">
          <Text value={address} />
        </div>
      </>
    ),
  },
  { title: "Health", cell: (instance) => <InstanceHealth instance={instance} /> },
  { title: "Version", cell: ({ version }) => <Optional value={version} /> },
  { title: "Zone", cell: ({ zone }) => <Optional value={zone} /> },
  { title: "Weight", kind: "number", cell: ({ weight }) => weight },
  { title: "Tags", cell: ({ tags }) => <Tags values={[...new Set(tags)]} /> },
  { title: "Metadata", cell: ({ metadata }) => <Tags values={pairs(metadata)} /> },
  { title: "Started", cell: (instance) => <Ago ms={instance.started_ms} /> },
];

export function ServicePage() {
  const query = useQuery();
  const [name, filter, offset] = [query.text("name"), query.text("filter"), query.number("offset")];
  const polled = usePoll("/api/service", { name, filter, offset }, name);
  const writable = useWritable();
  const action = useAction();
  const [weighing, setWeighing] = useState<Instance>();
  const [{ warning, restart_warning }, setResult] = useState<Overridden>({});

  const setDraining = (id: string, draining: boolean) =>
    action.run(async () => {
      setResult(await write("/api/instance/drain", { service: name, id, draining }));
      toast(`${draining ? "Drained" : "Undrained"} ${id}`);
    });
  const buttons = (instance: Instance) => {
    const verb = instance.draining ? "Undrain" : "Drain";
    const id = visible(instance.id);
    return (
      <>
        <Button
          kind="small"
          label={`${verb} ${id}`}
          disabled={action.busy}
          onClick={() => setDraining(instance.id, !instance.draining)}
        >
          {verb}
        </Button>
        <Button kind="small" label={`Set weight of ${id}`} onClick={() => setWeighing(instance)}>
          Set weight
        </Button>
      </>
    );
  };
  const summary = polled.data?.summary;
  return (
    <Page
      title={name}
      crumbs={[{ label: "Services", href: rooted("/services") }]}
      description={
        summary && (
          <span class="tags">
            {plural(summary.instances, "instance")} <HealthCounts service={summary} />
          </span>
        )
      }
      actions={
        <SearchInput
          label="Filter instances"
          value={filter}
          onValue={(text) => navigate(links.service(name, text), { replace: true })}
        />
      }
    >
      <Failure error={action.error} />
      {warning && (
        <Notice tone="warning" title="The change does not reach every caller">
          <p>
            <Text value={sentence(warning)} />
          </p>
        </Notice>
      )}
      {restart_warning && (
        <Notice tone="warning" title="The change ends when the instance restarts">
          <p>{sentence(restart_warning)}</p>
        </Notice>
      )}
      <Loaded from={polled}>
        {({ instances, matching, prefix, unreadable, orphaned_overrides }) => (
          <>
            {instances.length > 0 ? (
              <Card>
                <Table
                  label="Instances"
                  rows={instances}
                  rowKey={(instance) => instance.id}
                  columns={[...COLUMNS, writable && { title: "Actions", kind: "actions", cell: buttons }]}
                />
              </Card>
            ) : summary?.instances ? (
              <Empty icon="services" title="No matching instances">
                The filter searches IDs, addresses, health, versions, zones, tags and metadata.
              </Empty>
            ) : (
              <Unregistered title="This service has no instances" service={name} prefix={prefix} />
            )}
            <Pager offset={offset} size={PAGE_SIZE} total={matching} href={(to) => links.service(name, filter, to)} />
            <OrphanedOverrides overrides={orphaned_overrides} />
            <UnreadableRecords records={unreadable} />
          </>
        )}
      </Loaded>
      {weighing && (
        <WeightDialog service={name} instance={weighing} onSaved={setResult} onClose={() => setWeighing(undefined)} />
      )}
    </Page>
  );
}
