import { useState } from "preact/hooks";
import type { ConfigStatus, ConfigValue } from "../../api/types";
import { usePoll } from "../../api/use_poll";
import { Editor } from "../../editor/editor";
import { languageOf } from "../../editor/languages";
import { useWritable } from "../../state/session";
import { formatBytes, plural } from "../../text/format";
import { visible } from "../../text/visible";
import { Button, Choice } from "../../ui/controls";
import { Changes } from "../../ui/diff";
import { DownloadButton } from "../../ui/files";
import { Card } from "../../ui/layout";
import { Loaded } from "../../ui/loaded";
import { Notice } from "../../ui/status";
import { Text } from "../../ui/text";
import { baseOf } from "./draft";
import { Byline, ReleaseState } from "./release_parts";
import { type Rollback, RollbackDialog } from "./rollback_dialog";

function Content({ values }: { values: ConfigValue[] }) {
  if (values.length === 0) return <p class="muted">This release has no values.</p>;
  return (
    <>
      {values.map(({ name, text, bytes, base64 = "", encrypted }) => (
        <Card
          key={name}
          title={
            <code>
              <Text value={name} />
            </code>
          }
          actions={
            <>
              <span class="muted">{formatBytes(bytes)}</span>
              <DownloadButton name={name} content={text ?? { base64 }} />
            </>
          }
        >
          {text === null ? (
            <p class="padded muted">{encrypted ? "Encrypted value" : "Binary content"}</p>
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
  const [rollingBack, setRollingBack] = useState<Rollback>();
  return (
    <>
      <Loaded from={polled}>
        {(details) => {
          const { release } = details;
          const restorable =
            writable && release.state !== "canary" && (release.state !== "live" || status.drift.length > 0);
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
                    <Button
                      disabled={status.canary !== null}
                      onClick={() => setRollingBack({ ...baseOf(status), number })}
                    >
                      Roll back to this release
                    </Button>
                  )}
                </div>
              </div>
              {release.note && <Notice tone="neutral" icon="info" title={<Text value={release.note} multiline />} />}
              {details.overwritten.length > 0 && (
                <Notice tone="warning" title="This release overwrote values that were written directly">
                  <details>
                    <summary>Show {plural(details.overwritten.length, "saved value")}</summary>
                    <div class="stack">
                      <Content values={details.overwritten} />
                    </div>
                  </details>
                </Notice>
              )}
              {view === "Changes" && !details.changes && (
                <p class="muted">The previous release is gone, so this shows the content instead of the changes.</p>
              )}
              {view === "Changes" && details.changes ? (
                <Changes changes={details.changes} ifNone="This release has the same values as the one before it." />
              ) : (
                <Content values={details.values} />
              )}
            </>
          );
        }}
      </Loaded>
      {rollingBack && <RollbackDialog rollback={rollingBack} onClose={() => setRollingBack(undefined)} />}
    </>
  );
}
