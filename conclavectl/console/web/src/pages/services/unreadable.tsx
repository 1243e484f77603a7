import type { Unreadable } from "../../api/types";
import { plural } from "../../text/format";
import { Card } from "../../ui/layout";
import { Table } from "../../ui/table";
import { KeyName, Text } from "../../ui/text";

export function UnreadableRecords({ records: { count, first } }: { records: Unreadable }) {
  if (count === 0) return null;
  return (
    <Card title={(count > first.length ? `First ${first.length} of ` : "") + plural(count, "unreadable record")}>
      <Table
        label="Unreadable records"
        rows={first}
        rowKey={({ key }) => key}
        columns={[
          { title: "Key", cell: ({ key }) => <KeyName value={key} /> },
          { title: "Cause", cell: ({ cause }) => <Text value={cause} /> },
        ]}
      />
    </Card>
  );
}
