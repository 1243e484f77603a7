import type { ConfigStatus } from "../../api/types";
import { usePoll } from "../../api/use_poll";
import { links, navigate } from "../../state/location";
import { visible } from "../../text/visible";
import { OpenForm } from "../../ui/controls";
import { Changes } from "../../ui/diff";
import { Empty } from "../../ui/layout";
import { Loaded } from "../../ui/loaded";
import { Notice } from "../../ui/status";
import { Tags } from "../../ui/text";
import { changesBetween } from "./draft";

function Differences({ status, other }: { status: ConfigStatus; other: string }) {
  const polled = usePoll("/api/config", { prefix: other });
  return (
    <Loaded from={polled}>
      {({ prefix, values }) => (
        <>
          <div class="toolbar">
            <p>
              Live values, from <Tags values={[status.prefix]} /> (−) to <Tags values={[prefix]} /> (+)
            </p>
            <a href={links.compare(prefix, status.prefix)}>Swap</a>
          </div>
          {values.length === 0 && <Notice tone="warning" title={`${visible(prefix)} has no values`} />}
          <Changes changes={changesBetween(status.values, values)} ifNone="Both prefixes have the same values." />
        </>
      )}
    </Loaded>
  );
}

export function Compare({ status, other }: { status: ConfigStatus; other: string }) {
  return (
    <>
      <OpenForm
        label="Other prefix"
        button="Compare"
        initial={other}
        onOpen={(prefix) => navigate(links.compare(status.prefix, prefix))}
      />
      {other ? (
        <Differences status={status} other={other} />
      ) : (
        <Empty icon="config" title="Compare with another prefix">
          Enter a prefix above to see, for example, how staging differs from production.
        </Empty>
      )}
    </>
  );
}
