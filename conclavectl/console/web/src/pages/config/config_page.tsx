import { useState } from "preact/hooks";
import { usePoll } from "../../api/use_poll";
import { links, rooted, usePath, useQuery } from "../../state/location";
import { Page, Tabs } from "../../ui/layout";
import { Loaded } from "../../ui/loaded";
import { type CanaryDecision, CanaryDialog } from "./canary_dialog";
import { Compare } from "./compare";
import { History } from "./history";
import { Instances } from "./instances";
import { ReleaseView } from "./release_view";
import { Schema } from "./schema";
import { Summary } from "./summary";
import { Values } from "./values";

const TABS = {
  values: "Values",
  instances: "Instances",
  history: "History",
  schema: "Schema",
  compare: "Compare",
} as const;

export function ConfigPage() {
  const query = useQuery();
  const prefix = query.text("prefix");
  const view = usePath().split("/")[2] ?? "values";
  const polled = usePoll("/api/config", { prefix });
  const [decision, setDecision] = useState<CanaryDecision>();
  const tabs = (Object.keys(TABS) as (keyof typeof TABS)[]).map((id) => ({
    id,
    label: TABS[id],
    href: links.config(prefix, id),
  }));
  const number = query.number("number");
  return (
    <Page title={polled.data?.prefix ?? prefix} crumbs={[{ label: "Config", href: rooted("/config") }]}>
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
            {view === "compare" && <Compare status={status} other={query.text("with")} />}
          </>
        )}
      </Loaded>
      {decision && <CanaryDialog prefix={prefix} {...decision} onClose={() => setDecision(undefined)} />}
    </Page>
  );
}
