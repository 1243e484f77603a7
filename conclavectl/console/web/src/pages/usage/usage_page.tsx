import { useState } from "preact/hooks";
import { post } from "../../api/client";
import type { EncodedKey, Usage, UsageRow } from "../../api/types";
import { useAction } from "../../api/use_action";
import { encodeKey, fromBase64 } from "../../text/bytes";
import { formatBytes, formatNumber, plural, sentence } from "../../text/format";
import { keyText } from "../../text/visible";
import { Button, Choice, OpenForm } from "../../ui/controls";
import { Card, Empty, Page } from "../../ui/layout";
import { Failure, Notice } from "../../ui/status";
import { Table } from "../../ui/table";
import { KeyName } from "../../ui/text";

const keyOf = (row: UsageRow) => encodeKey(fromBase64(row.prefix));

function Report({ prefix, usage, onScan }: { prefix: EncodedKey; usage: Usage; onScan: (key: EncodedKey) => void }) {
  const { total, rows, omitted_rows: omitted } = usage;
  const name = (row: UsageRow) => (
    <>
      <KeyName value={keyOf(row)} />
      {row.merged && <span class="muted">… (small prefixes, merged)</span>}
    </>
  );
  const scanBelow = (row: UsageRow) =>
    keyOf(row).endsWith("/") &&
    keyOf(row) !== prefix && (
      <Button kind="small" label={`Scan ${keyText(keyOf(row))}`} onClick={() => onScan(keyOf(row))}>
        Scan
      </Button>
    );
  return (
    <>
      {usage.incomplete && (
        <Notice tone="warning" title="These figures are lower bounds">
          <p>{sentence(usage.incomplete)} Scan a longer prefix, or run conclavectl usage.</p>
        </Notice>
      )}
      <p>
        {prefix ? <KeyName value={prefix} /> : "All keys"} at revision {usage.revision}: {plural(total.keys, "key")},{" "}
        {formatBytes(total.live_bytes)} live
        {usage.has_history
          ? ` and ${formatBytes(total.history_bytes ?? 0)} of history.`
          : ". The history was not read."}
        {omitted > 0 && ` The table omits ${plural(omitted, "smaller row")}.`}
      </p>
      {rows.length > 0 && (
        <Card>
          <Table
            label="Usage by prefix"
            rows={rows}
            rowKey={(row) => `${row.merged} ${row.prefix}`}
            columns={[
              { title: "Prefix", cell: name },
              { title: "Keys", kind: "number", cell: (row) => formatNumber(row.keys) },
              { title: "Live", kind: "number", cell: (row) => formatBytes(row.live_bytes) },
              usage.has_history && {
                title: "Old versions",
                kind: "number",
                cell: (row) => formatNumber(row.history_versions ?? 0),
              },
              usage.has_history && {
                title: "History",
                kind: "number",
                cell: (row) => formatBytes(row.history_bytes ?? 0),
              },
              { title: "Actions", kind: "actions", cell: scanBelow },
            ]}
          />
        </Card>
      )}
    </>
  );
}

export function UsagePage() {
  const [depth, setDepth] = useState("1");
  const [result, setResult] = useState<{ prefix: EncodedKey; usage: Usage }>();
  const action = useAction();
  const scan = (prefix: EncodedKey) =>
    action.run(async () => {
      setResult(undefined);
      setResult({ prefix, usage: await post("/api/usage", { prefix, depth: Number(depth) }) });
    });
  return (
    <Page title="Usage" description="Live data and history by prefix, largest first">
      <div class="toolbar">
        <OpenForm label="Key prefix" button="Scan" allowEmpty onOpen={(text) => scan(encodeKey(text))} />
        <span class="actions">
          Depth <Choice label="Depth" options={["1", "2", "3"]} value={depth} onValue={setDepth} />
        </span>
      </div>
      <Failure error={action.error} />
      {action.error?.status === 403 && <p class="muted">To scan a prefix that you may read, enter it above.</p>}
      {action.busy && <output class="loading">Scanning…</output>}
      {result && <Report {...result} onScan={scan} />}
      {!result && !action.busy && !action.error && (
        <Empty icon="usage" title="Start a scan" command="usage">
          A scan reads every value and old version below the prefix, so it runs only when you start it.
        </Empty>
      )}
    </Page>
  );
}
