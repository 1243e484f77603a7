import { useState } from "preact/hooks";
import type { ConfigStatus } from "../../api/types";
import { usePoll } from "../../api/use_poll";
import { Editor } from "../../editor/editor";
import { JSON_LANGUAGE } from "../../editor/languages";
import { links, usePathname, useQuery } from "../../state/location";
import { shellWord } from "../../text/visible";
import { Card, Empty, Page, Tabs } from "../../ui/layout";
import { Loaded } from "../../ui/loaded";
import { Text } from "../../ui/text";
import { type CanaryDecision, CanaryDialog } from "./canary_dialog";
import { History } from "./history";
import { Instances } from "./instances";
import { ReleaseView } from "./release_view";
import { Summary } from "./summary";
import { Values } from "./values";

const TABS = { values: "Values", instances: "Instances", history: "History", schema: "Schema" } as const;

function Schema({ status: { schema, prefix } }: { status: ConfigStatus }) {
  if (!schema) {
    return (
      <Empty
        icon="file"
        title="This prefix has no schema"
        command={`config schema set ${shellWord(prefix)} schema.json --document app.yaml`}
      >
        With a JSON Schema, invalid values are refused before they are published. Syntax is checked in any case.
      </Empty>
    );
  }
  return (
    <Card
      title={
        <>
          Schema
          {schema.document && (
            <>
              {" "}
              of <Text value={schema.document} />
            </>
          )}
        </>
      }
    >
      <Editor label="Schema" text={schema.text} language={JSON_LANGUAGE} />
    </Card>
  );
}

export function ConfigPage() {
  const query = useQuery();
  const prefix = query.text("prefix");
  const view = usePathname().split("/")[2] ?? "values";
  const polled = usePoll("/api/config", { prefix });
  const [decision, setDecision] = useState<CanaryDecision>();
  const tabs = (Object.keys(TABS) as (keyof typeof TABS)[]).map((id) => ({
    id,
    label: TABS[id],
    href: links.config(prefix, id),
  }));
  const number = query.number("number");
  return (
    <Page title={polled.data?.prefix ?? prefix} crumbs={[{ label: "Config", href: "/config" }]}>
      <Loaded from={polled}>
        {(status) => (
          <>
            <Summary status={status} onDecide={setDecision} />
            <Tabs current={view === "release" ? "history" : view} tabs={tabs} />
            {view === "values" && (
              <Values status={status} selected={query.has("name") ? query.text("name") : undefined} />
            )}
            {view === "instances" && <Instances status={status} />}
            {view === "history" && <History prefix={status.prefix} />}
            {view === "release" && <ReleaseView key={number} status={status} number={number} />}
            {view === "schema" && <Schema status={status} />}
          </>
        )}
      </Loaded>
      {decision && <CanaryDialog prefix={prefix} {...decision} onClose={() => setDecision(undefined)} />}
    </Page>
  );
}
