import type { ClientLoad } from "../../api/types";
import { encodeKey, fromBase64 } from "../../text/bytes";
import { formatBytes, formatNumber } from "../../text/format";
import { Card } from "../../ui/layout";
import { Table } from "../../ui/table";
import { KeyName, None, Optional, Text } from "../../ui/text";

export function Clients({ clients }: { clients: ClientLoad[] }) {
  return (
    <Card title="Heaviest clients" actions={<code class="muted">conclavectl clients</code>}>
      {clients.length === 0 ? (
        <p class="padded muted">No member lists its clients. With authentication, this needs the role root.</p>
      ) : (
        <Table
          label="Heaviest clients"
          rows={clients}
          rowKey={({ address, user }) => `${address} ${user}`}
          columns={[
            { title: "User", cell: ({ user }) => <Optional value={user} /> },
            {
              title: "Address",
              cell: ({ address, members }) => (
                <>
                  <code>{address}</code>
                  <div class="detail">
                    <Text value={members.join(", ")} />
                  </div>
                </>
              ),
            },
            { title: "Calls/s", kind: "number", cell: (client) => formatNumber(client.calls_per_second) },
            { title: "Bytes/s", kind: "number", cell: (client) => formatBytes(client.bytes_per_second) },
            { title: "Written", kind: "number", cell: (client) => formatBytes(client.written_bytes) },
            { title: "Connections", kind: "number", cell: (client) => formatNumber(client.connections) },
            { title: "Streams", kind: "number", cell: (client) => formatNumber(client.streams) },
            { title: "Watches", kind: "number", cell: (client) => formatNumber(client.watches) },
            {
              title: "Example key",
              cell: ({ key }) => (key ? <KeyName value={encodeKey(fromBase64(key))} /> : <None />),
            },
          ]}
        />
      )}
    </Card>
  );
}
