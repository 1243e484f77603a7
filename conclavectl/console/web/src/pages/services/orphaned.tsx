import { write } from "../../api/client";
import type { Orphaned } from "../../api/types";
import { useAction } from "../../api/use_action";
import { useWritable } from "../../state/session";
import { plural } from "../../text/format";
import { visible } from "../../text/visible";
import { Button } from "../../ui/controls";
import { Card } from "../../ui/layout";
import { Failure } from "../../ui/status";
import { Table } from "../../ui/table";
import { Text } from "../../ui/text";
import { toast } from "../../ui/toast";

/** Overrides whose instance is not registered. Each applies again if an instance registers with its ID. */
export function OrphanedOverrides({ overrides: { count, first } }: { overrides: Orphaned }) {
  const writable = useWritable();
  const action = useAction();
  if (count === 0) return null;
  const remove = (service: string, id: string) =>
    action.run(async () => {
      await write("/api/instance/reset", { service, id });
      toast(`Removed the override of ${id}`);
    });
  const button = ({ service, id }: Orphaned["first"][number]) => (
    <Button
      kind="small"
      label={`Remove the override of ${service}/${visible(id)}`}
      disabled={action.busy}
      onClick={() => remove(service, id)}
    >
      Remove
    </Button>
  );
  const shown = count > first.length ? `First ${first.length} of ` : "";
  return (
    <>
      <Failure error={action.error} />
      <Card title={`${shown}${plural(count, "override")} without an instance`}>
        <Table
          label="Overrides without an instance"
          rows={first}
          rowKey={({ service, id }) => `${service}/${id}`}
          columns={[
            { title: "Service", cell: ({ service }) => <Text value={service} /> },
            { title: "ID", cell: ({ id }) => <Text value={id} /> },
            { title: "Override", cell: ({ value }) => <Text value={value} /> },
            writable && { title: "Actions", kind: "actions", cell: button },
          ]}
        />
      </Card>
    </>
  );
}
