import { useState } from "preact/hooks";
import { write } from "../../api/client";
import type { ConfigStatus, ConfigValue, GetRoutes } from "../../api/types";
import { usePoll } from "../../api/use_poll";
import { Editor } from "../../editor/editor";
import { languageOf } from "../../editor/languages";
import { links, navigate } from "../../state/location";
import { useWritable } from "../../state/session";
import { formatBytes } from "../../text/format";
import { visible } from "../../text/visible";
import { Button, Choice, Field } from "../../ui/controls";
import { Dialog } from "../../ui/dialog";
import { Changes } from "../../ui/diff";
import { Card } from "../../ui/layout";
import { Loaded } from "../../ui/loaded";
import { Notice } from "../../ui/status";
import { Text } from "../../ui/text";
import { toast } from "../../ui/toast";
import { Byline, ReleaseState } from "./release_parts";

type Details = GetRoutes["/api/config/release"][1];

function RollbackDialog({ prefix, details, onClose }: { prefix: string; details: Details; onClose: () => void }) {
  const { number } = details.release;
  const [message, setMessage] = useState(`Roll back to release ${number}`);
  const rollBack = async () => {
    const release = await write("/api/config/rollback", { prefix, number, based_on: details.revision, message });
    toast(`Published release ${release.number} with the values of release ${number}`);
    navigate(links.config(prefix, "history"));
  };
  return (
    <Dialog title={`Roll back to release ${number}?`} confirm="Roll back" wide onConfirm={rollBack} onClose={onClose}>
      <p>
        A new release with the values of release {number} goes to every instance. It changes the live keys as follows.
      </p>
      <Changes changes={details.from_live} ifNone="The live keys already have these values." />
      <Field label="Message" required value={message} onValue={setMessage} />
    </Dialog>
  );
}

function Content({ values }: { values: ConfigValue[] }) {
  if (values.length === 0) return <p class="muted">This release has no values.</p>;
  return (
    <>
      {values.map(({ name, text, bytes }) => (
        <Card
          key={name}
          title={
            <code>
              <Text value={name} />
            </code>
          }
          actions={<span class="muted">{formatBytes(bytes)}</span>}
        >
          {text === null ? (
            <p class="padded muted">Binary content</p>
          ) : (
            <Editor label={visible(name)} text={text} language={languageOf(name)} />
          )}
        </Card>
      ))}
    </>
  );
}

export function ReleaseView({ status, number }: { status: ConfigStatus; number: number }) {
  const { prefix } = status;
  const polled = usePoll("/api/config/release", { prefix, number });
  const writable = useWritable();
  const [view, setView] = useState<"Changes" | "Content">("Changes");
  const [rollingBack, setRollingBack] = useState<Details>();
  return (
    <>
      <Loaded from={polled}>
        {(details) => {
          const { release } = details;
          const restorable =
            writable && release.state !== "canary" && (release.state !== "live" || details.from_live.length > 0);
          return (
            <>
              <div class="toolbar">
                <div>
                  <h2 class="tags">
                    Release {number} <ReleaseState release={release} />
                  </h2>
                  <p>
                    <Text value={release.message} multiline />
                  </p>
                  <Byline release={release} />
                </div>
                <div class="actions">
                  {restorable && status.canary && (
                    <span class="muted">Promote or abort the canary before a rollback.</span>
                  )}
                  <Choice label="View" options={["Changes", "Content"]} value={view} onValue={setView} />
                  {restorable && (
                    <Button disabled={status.canary !== null} onClick={() => setRollingBack(details)}>
                      Roll back to this release
                    </Button>
                  )}
                </div>
              </div>
              {release.note && <Notice tone="neutral" icon="info" title={<Text value={release.note} multiline />} />}
              {view === "Changes" ? (
                <Changes changes={details.changes} ifNone="This release has the same values as the one before it." />
              ) : (
                <Content values={details.values} />
              )}
            </>
          );
        }}
      </Loaded>
      {rollingBack && (
        <RollbackDialog prefix={prefix} details={rollingBack} onClose={() => setRollingBack(undefined)} />
      )}
    </>
  );
}
